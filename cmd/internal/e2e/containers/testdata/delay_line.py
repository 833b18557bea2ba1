"""delay_line.py DELAYS: forwards IP packets between the TUN devices far1, far2 and far3, whose numbers are the last bytes of the members'
addresses. DELAYS is JSON, such as {"12": 20} for a round trip of 20 ms between the first two. Many kernels lack netem."""
import fcntl
import heapq
import itertools
import json
import os
import select
import struct
import sys
import time

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000

os.nice(-10)
round_trips, devices, queue, order = json.loads(sys.argv[1]), {}, [], itertools.count()
for number in 1, 2, 3:
    devices[number] = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(devices[number], TUNSETIFF, struct.pack("16sH", b"far%d" % number, IFF_TUN | IFF_NO_PI))
print("ready", flush=True)
while True:
    for device in select.select(devices.values(), [], [], max(queue[0][0] - time.monotonic(), 0) if queue else None)[0]:
        packet = os.read(device, 1 << 16)
        if packet[0] >> 4 == 4 and (round_trip := round_trips.get("".join(map(str, sorted((packet[15], packet[19])))))):
            heapq.heappush(queue, (time.monotonic() + round_trip / 2000, next(order), packet))
    while queue and queue[0][0] <= time.monotonic():
        packet = heapq.heappop(queue)[2]
        os.write(devices[packet[19]], packet)
