"""The shop's public API. `proxy: true` in muster.yaml makes the names under .muster work."""
import httpx
from fastapi import FastAPI, Response

app = FastAPI()
client = httpx.AsyncClient(timeout=30)


async def call(method: str, url: str) -> Response:
    answer = await client.request(method, url)
    return Response(answer.content, answer.status_code, media_type=answer.headers.get("content-type"))


@app.get("/products")
async def list_products():
    return await call("GET", "http://catalog.muster/products")


@app.get("/quote")
async def get_quote(product: int, count: int = 1):
    return await call("GET", f"http://orders.muster/quote?product={product}&count={count}")


@app.post("/orders")
async def place_order(product: int, count: int = 1):
    return await call("POST", f"http://orders.muster/orders?product={product}&count={count}")
