"""Does with Python's clients what main.go does."""
import asyncio
import sys

import aiohttp
import grpc
import httpx
import requests
import websockets.sync.client


async def call_aiohttp(url):
    async with aiohttp.ClientSession(trust_env=True) as session, session.get(url) as response:
        return await response.text()


def call_websockets(url):
    with websockets.sync.client.connect(url, open_timeout=None) as socket:
        return socket.recv()


def call_grpcio(target):
    with grpc.insecure_channel(target) as channel:
        return channel.unary_unary("/shop.Orders/Who")(b"").decode()


CLIENTS = {
    "requests": lambda url: requests.get(url).text,
    "httpx": lambda url: httpx.get(url, timeout=None).text,
    "aiohttp": lambda url: asyncio.run(call_aiohttp(url)),
    "websockets": call_websockets,
    "grpcio": call_grpcio,
}

for line in sys.stdin:
    client, target = line.split()
    try:
        answer = CLIENTS[client](target)
    except Exception as error:
        answer = f"! {error!r}"
    print(answer.replace("\n", " "), flush=True)
