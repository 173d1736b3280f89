"""Copies the IP packets of pods on this node to a file, until another file exists.

    capture.py NETWORK FILE

It creates FILE once it listens, and stops for FILE.stop. FILE.dropped then counts the missed packets."""
import ipaddress
import os
import socket
import struct
import sys

ETH_P_ALL, ETH_P_IP, SOL_PACKET, PACKET_STATISTICS, SO_RCVBUFFORCE = 3, 0x800, 263, 6, 33

pods, path = ipaddress.ip_network(sys.argv[1]), sys.argv[2]
prefix = pods.network_address.packed[:pods.prefixlen // 8]
with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(ETH_P_ALL)) as listener:
    listener.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 64 << 20)
    listener.settimeout(0.2)
    with open(path, "wb") as out:
        while not os.path.exists(f"{path}.stop"):
            try:
                packet, (interface, protocol, *_) = listener.recvfrom(1 << 17)
            except TimeoutError:
                continue
            # Each packet to or from a pod passes the pod's own interface once.
            of_pod = packet.startswith(prefix, 12) or packet.startswith(prefix, 16)
            if protocol == ETH_P_IP and interface.startswith("veth") and of_pod:
                out.write(packet)
    _, dropped = struct.unpack("II", listener.getsockopt(SOL_PACKET, PACKET_STATISTICS, 8))
with open(f"{path}.dropped", "w", encoding="ascii") as out:
    out.write(f"{dropped}\n")
