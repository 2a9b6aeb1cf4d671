"""A service that answers with the answer of the URL in its parameter `next`, under the tracer that its argument names."""
import sys

import flask
import requests
from werkzeug.serving import make_server


def add_opentelemetry(app):
    from opentelemetry import trace
    from opentelemetry.instrumentation.flask import FlaskInstrumentor
    from opentelemetry.instrumentation.requests import RequestsInstrumentor
    from opentelemetry.sdk.trace import TracerProvider

    trace.set_tracer_provider(TracerProvider())
    FlaskInstrumentor().instrument_app(app)
    RequestsInstrumentor().instrument()


def add_new_relic(_):
    import newrelic.agent

    newrelic.agent.initialize()
    # No variable keeps this agent from asking clouds about the host.
    utilization = newrelic.agent.global_settings().utilization
    utilization.detect_aws = utilization.detect_azure = utilization.detect_gcp = False
    newrelic.agent.register_application(timeout=60)


def add_elastic(app):
    from elasticapm.contrib.flask import ElasticAPM

    ElasticAPM(app)


def add_sentry(_):
    import sentry_sdk

    sentry_sdk.init(traces_sample_rate=1)


TRACERS = {"opentelemetry": add_opentelemetry, "new-relic": add_new_relic, "elastic": add_elastic, "sentry": add_sentry}

app = flask.Flask(__name__)
TRACERS[sys.argv[1]](app)


@app.get("/")
def forward():
    return requests.get(flask.request.args["next"], timeout=60).content


server = make_server("127.0.0.1", 0, app, threaded=True)
print(f"http://127.0.0.1:{server.port}", flush=True)
server.serve_forever()
