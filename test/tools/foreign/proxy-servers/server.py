"""Serves FastAPI. test/interop/proxy/differential/servers.ts says what a server does and prints."""
import hashlib
import json
import socket

import uvicorn
from fastapi import FastAPI, Request, Response, WebSocket
from fastapi.responses import StreamingResponse

app = FastAPI()


def report(event, value):
    print(json.dumps([event, value]), flush=True)


def begin(request):
    plan, scope = json.loads(request.headers["x-plan"]), request.scope
    target = (scope["raw_path"] + b"?" + scope["query_string"]).decode("latin1")
    headers = [text.decode("latin1") for field in scope["headers"] for text in field]
    report(plan["id"] + " head", {"method": scope.get("method"), "target": target, "headers": headers})
    return plan


@app.websocket("/{path:path}")
async def echo(peer: WebSocket):
    begin(peer)
    await peer.accept()
    async for text in peer.iter_text():
        await peer.send_text(text)


@app.api_route("/{path:path}", methods="GET HEAD POST PUT PATCH DELETE OPTIONS PROPFIND BAN".split())
async def serve(request: Request):
    plan = begin(request)
    if plan["mode"] != "early":
        report(plan["id"] + " body", {"hash": hashlib.sha256(await request.body()).hexdigest()})
    if plan["mode"] == "silent":
        await request.receive()
        report(plan["id"] + " cancel", True)

    async def generate():
        if plan["mode"] == "stream":
            try:
                await request.receive()
            finally:
                report(plan["id"] + " cancel", True)
        yield b"x" * plan["size"]
        if plan["mode"] == "break":
            raise RuntimeError("the plan says so")

    # A streaming response reads the request, which would send 100 Continue.
    response = Response(b"x" * plan["size"]) if plan["mode"] == "early" else StreamingResponse(generate())
    response.status_code = plan["status"]
    for name, value in plan["headers"]:
        response.headers.append(name, value)
    if plan["hasLength"]:
        response.headers["content-length"] = str(plan["size"])
    return response


listener = socket.create_server(("127.0.0.1", 0))
listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
report("port", listener.getsockname()[1])
uvicorn.Server(uvicorn.Config(app, log_level="critical", timeout_keep_alive=600)).run([listener])
