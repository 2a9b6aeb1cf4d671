"""A Flask service with prometheus-flask-exporter or, with EXPORTER=otel, OpenTelemetry. With SHOP_MODE=broken, every call for an item fails."""

import os

from flask import Flask

app = Flask(__name__)

if os.environ.get("EXPORTER") == "otel":
    from opentelemetry.exporter.prometheus import PrometheusMetricReader
    from opentelemetry.instrumentation.flask import FlaskInstrumentor
    from opentelemetry.sdk.metrics import MeterProvider
    from prometheus_client import CONTENT_TYPE_LATEST, generate_latest

    FlaskInstrumentor().instrument_app(app, meter_provider=MeterProvider([PrometheusMetricReader()]))
    app.add_url_rule("/metrics", "metrics", lambda: (generate_latest(), {"content-type": CONTENT_TYPE_LATEST}))
elif "PROMETHEUS_MULTIPROC_DIR" in os.environ:
    from prometheus_flask_exporter.multiprocess import GunicornInternalPrometheusMetrics

    GunicornInternalPrometheusMetrics(app)
else:
    from prometheus_flask_exporter import PrometheusMetrics

    PrometheusMetrics(app)


@app.get("/items/<int:id>")
def item(id: int):
    if os.environ.get("SHOP_MODE") == "broken":
        raise RuntimeError("the shop is broken")
    return {"id": id}


@app.get("/healthz")
def healthz():
    return "ok"
