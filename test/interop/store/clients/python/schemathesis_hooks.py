"""Adapts schemathesis to an API in which requests can wait, and in which a client can ask for a 503 or 504."""

import re

import schemathesis

DURATION = re.compile(r"([0-9]{1,12}(?:\.[0-9]{1,3})?)(ms|s|m|h)")
SECONDS = {"ms": 0.001, "s": 1, "m": 60, "h": 3600}


def is_short(timeout):
    """Whether a healthy server on a busy machine may miss this deadline."""
    parts = DURATION.fullmatch(timeout.strip())
    return parts is not None and float(parts[1]) * SECONDS[parts[2]] < 5


@schemathesis.hook
def before_call(context, case, kwargs):
    """Shortens long polls, which may last ten minutes. An invalid duration is sent as it is."""
    if isinstance(case.query, dict):
        wait = case.query.get("wait")
        if any(DURATION.fullmatch(str(one)) for one in (wait if isinstance(wait, list) else [wait])):
            case.query["wait"] = "5ms"
        # A reader that never polls again would make each later change wait for it.
        if "reader" in case.query and case.path_parameters.get("name") == "orders":
            case.path_parameters["name"] = "unwritten"
    if "wait" in str((case.headers or {}).get("Prefer", "")).lower():
        case.headers["Prefer"] = "wait=0"


@schemathesis.check
def no_unprovoked_server_error(context, response, case):
    """Replaces `not_a_server_error`, which can allow a status but not a single cause of it."""
    if response.status_code < 500:
        return
    code = response.json()["code"]
    sent = response.request.headers
    is_provoked = (
        (code == "NO_INSTANCE" and case.path.endswith("/pick"))
        or (code == "DUPLICATE_ATTEMPT" and "X-Attempt-Id" in sent)
        or (code in ("DEADLINE", "TIMEOUT") and is_short(sent.get("X-Timeout", "")))
    )
    assert is_provoked, f"server error {response.status_code} {code}"
