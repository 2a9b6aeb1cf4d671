"""Does with grpcio what main.go does."""
import os
import sys
import threading
import time

import grpc


def call(target):
    who = grpc.insecure_channel(target).unary_unary("/shop.Orders/Who")
    while True:
        try:
            answer = who(b"", timeout=60).decode()
        except grpc.RpcError as error:
            answer = f"! {error.code().value[0]} {error.details()!r}"
        os.write(1, f"{target} {answer}\n".encode())
        time.sleep(0.02)


threads = [threading.Thread(target=call, args=(target,)) for target in sys.argv[1:]]
for thread in threads:
    thread.start()
for thread in threads:
    thread.join()
