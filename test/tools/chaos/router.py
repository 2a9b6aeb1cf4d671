"""The network between the machines of a chaos run: one TUN device a machine, and what happens to packets on their way.

Usage: router.py SEED NAME...

Makes a TUN device of each name; whoever started this moves them into the namespaces of their machines. A packet goes
from the device that it came out of to the one whose number is the last byte of its IPv4 destination, from 1. What
befalls it is in one rule for each ordered pair of devices.

One JSON object a line on standard input, each answered by one on standard output; the end of the input ends this.
  {"id": 1, "rules": [[FROM, TO, RULE or null], ...]}   replaces the rules of these pairs
  {"id": 2, "stats": true}                              answers counts by pair, only those above 0
A rule, every member optional: {"cut": true, "loss": p, "duplicate": p, "reorder": p, "delayMs": x, "jitterMs": x,
"bytesPerSecond": n}. Delayed packets of a pair keep their order, as in one pipe, unless `reorder` picks one: that
one is held back by up to 40 ms more, and others pass it.
"""

import fcntl
import heapq
import json
import os
import random
import select
import struct
import sys
import time

TUNSETIFF = 0x400454CA
IFF_TUN = 0x0001
IFF_NO_PI = 0x1000
PACKET_MAX = 65536
# Packets read from one device before the others have their turn.
BURST = 32
# What may wait on one pair's pipe; beyond, packets are dropped, as in any router.
WAITING_MAX = 4096
# A slow link holds so many seconds of traffic before it drops.
BUFFER_SECONDS = 0.5
REORDER_SECONDS = 0.04
COUNTS = ("passed", "cut", "lost", "duplicated", "reordered", "delayed", "overflowed")


class Pair:
    """One direction between two machines."""

    def __init__(self):
        self.rule = None
        self.last_due = 0.0
        self.free_at = 0.0
        self.waiting = 0
        self.counts = dict.fromkeys(COUNTS, 0)


class Router:
    def __init__(self, seed, names):
        self.random = random.Random(seed)
        self.devices = [open_tun(name) for name in names]
        count = len(names)
        self.pairs = [[Pair() for _ in range(count)] for _ in range(count)]
        self.queue = []
        self.sequence = 0
        self.input = b""

    def run(self):
        poll = select.epoll()
        sources = {device: number for number, device in enumerate(self.devices)}
        for device in self.devices:
            poll.register(device, select.EPOLLIN)
        os.set_blocking(0, False)
        poll.register(0, select.EPOLLIN | select.EPOLLHUP)
        answer({"ready": True})
        while True:
            timeout = max(0.0, self.queue[0][0] - time.monotonic()) if self.queue else -1
            for descriptor, _ in poll.poll(timeout):
                if descriptor == 0:
                    if not self.read_commands():
                        return
                else:
                    self.read_packets(descriptor, sources[descriptor])
            self.send_due()

    def read_packets(self, device, source):
        for _ in range(BURST):
            try:
                packet = os.read(device, PACKET_MAX)
            except BlockingIOError:
                return
            except OSError:
                return  # The device is down, while its namespace is being set up.
            if packet[0] >> 4 != 4:
                continue
            target = packet[19] - 1
            if 0 <= target < len(self.devices) and target != source:
                self.forward(packet, target, self.pairs[source][target])

    def forward(self, packet, target, pair):
        rule = pair.rule
        if rule is None and pair.waiting == 0:
            pair.counts["passed"] += 1
            self.write(target, packet)
            return
        rule = rule or {}
        if rule.get("cut"):
            pair.counts["cut"] += 1
            return
        if self.random.random() < rule.get("loss", 0):
            pair.counts["lost"] += 1
            return
        copies = 1
        if self.random.random() < rule.get("duplicate", 0):
            pair.counts["duplicated"] += 1
            copies = 2
        for _ in range(copies):
            self.delay(packet, target, pair, rule)

    def delay(self, packet, target, pair, rule):
        now = time.monotonic()
        if pair.waiting >= WAITING_MAX:
            pair.counts["overflowed"] += 1
            return
        due = now + (rule.get("delayMs", 0) + self.random.random() * rule.get("jitterMs", 0)) / 1000
        rate = rule.get("bytesPerSecond")
        if rate:
            pair.free_at = max(now, pair.free_at) + len(packet) / rate
            if pair.free_at - now > BUFFER_SECONDS:
                pair.free_at -= len(packet) / rate
                pair.counts["overflowed"] += 1
                return
            due = max(due, pair.free_at)
        if self.random.random() < rule.get("reorder", 0):
            pair.counts["reordered"] += 1
            due += self.random.random() * REORDER_SECONDS
        else:
            due = max(due, pair.last_due)
            pair.last_due = due
        pair.counts["delayed" if due > now else "passed"] += 1
        pair.waiting += 1
        self.sequence += 1
        heapq.heappush(self.queue, (due, self.sequence, target, packet, pair))

    def send_due(self):
        now = time.monotonic()
        while self.queue and self.queue[0][0] <= now:
            _, _, target, packet, pair = heapq.heappop(self.queue)
            pair.waiting -= 1
            # A cut cuts what is under way, too.
            if pair.rule and pair.rule.get("cut"):
                pair.counts["cut"] += 1
            else:
                self.write(target, packet)

    def write(self, target, packet):
        try:
            os.write(self.devices[target], packet)
        except OSError:
            pass  # Its queue is full, or it is not up yet: a packet lost.

    def read_commands(self):
        piece = os.read(0, PACKET_MAX)
        if piece == b"":
            return False
        *lines, self.input = (self.input + piece).split(b"\n")
        for line in lines:
            command = json.loads(line)
            for source, target, rule in command.get("rules", []):
                pair = self.pairs[source][target]
                pair.rule = rule
                pair.free_at = 0.0
            reply = {"id": command["id"]}
            if command.get("stats"):
                reply["stats"] = self.stats()
            answer(reply)
        return True

    def stats(self):
        counted = []
        for source, row in enumerate(self.pairs):
            for target, pair in enumerate(row):
                counts = {name: count for name, count in pair.counts.items() if count > 0}
                if counts:
                    counted.append([source, target, counts])
        return counted


def open_tun(name):
    device = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH", name.encode(), IFF_TUN | IFF_NO_PI))
    return device


def answer(message):
    sys.stdout.write(json.dumps(message) + "\n")
    sys.stdout.flush()


if __name__ == "__main__":
    Router(sys.argv[1], sys.argv[2:]).run()
