"""A FastAPI service with prometheus-fastapi-instrumentator or, with EXPORTER=starlette, starlette-exporter. With SHOP_MODE=broken, every call for an item fails."""

import os

from fastapi import FastAPI

app = FastAPI()

if os.environ.get("EXPORTER") == "starlette":
    from starlette_exporter import PrometheusMiddleware, handle_metrics

    app.add_middleware(PrometheusMiddleware)
    app.add_route("/metrics", handle_metrics)
else:
    from prometheus_fastapi_instrumentator import Instrumentator

    Instrumentator().instrument(app).expose(app)


@app.get("/items/{id}")
async def item(id: int):
    if os.environ.get("SHOP_MODE") == "broken":
        raise RuntimeError("the shop is broken")
    return {"id": id}


@app.get("/healthz")
async def healthz():
    return "ok"
