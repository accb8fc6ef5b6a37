// Marks the packets that `kubus doctor` sends from a Pod's network namespace, so that they don't
// count as the Pod's calls. The eBPF program includes this file as C.
#pragma once

// A socket's mark doesn't survive the veth, and a firewall may act on the type of service. Systems
// start with a TTL of 64, 128 or 255, so no route is long enough to produce this value.
enum { KUBUS_PROBE_TTL = 199 };
