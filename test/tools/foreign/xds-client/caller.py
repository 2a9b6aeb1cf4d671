"""Does with grpcio what main.go does."""
import os
import sys
import threading
import time

import grpc

burst = 0


def call(index, target):
    global burst
    name, _, header = target.partition("#")
    metadata = [(header, "1")] if header else []
    who = grpc.insecure_channel(name).unary_unary("/shop.Orders/Who")
    while True:
        try:
            answer = who(b"", timeout=60, metadata=metadata).decode()
        except grpc.RpcError as error:
            answer = f"! {error.code().value[0]} {error.details()!r}"
        os.write(1, f"{target} {answer}\n".encode())
        while index > 0 and target == sys.argv[1] and burst <= 0:
            time.sleep(0.02)
        if target == sys.argv[1] and burst > 0:
            burst -= 1
        else:
            time.sleep(0.02)


threads = [threading.Thread(target=call, args=args) for args in enumerate(sys.argv[1:])]
for thread in threads:
    thread.start()
for line in sys.stdin:
    burst = int(line)
for thread in threads:
    thread.join()
