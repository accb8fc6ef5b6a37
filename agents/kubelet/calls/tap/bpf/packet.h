// Reads the headers and the payload of a packet.
#pragma once

#include <linux/if_ether.h>
#include <linux/in.h>
#include <linux/ip.h>
#include <linux/ipv6.h>

#include "agents/kubelet/calls/tap/bpf/state.h"

enum { FIN = 1, SYN = 2, RST = 4, ACK = 16 };
enum { PEEK_SIZE = 48 };

static __u32 be16(const __u8* b) {
  return b[0] << 8 | b[1];
}
static __u32 be32(const __u8* b) {
  return be16(b) << 16 | be16(b + 2);
}
static bool between(__u32 value, __u32 first, __u32 last) {
  return value - first <= last - first;
}

static __always_inline bool equal(const __u8* bytes, const char* text, int size) {
  __u8 difference = 0;
  for (int i = 0; i < size; ++i) difference |= bytes[i] ^ text[i];
  return !difference;
}
#define STARTS(bytes, text) equal(bytes, text, sizeof(text) - 1)

// Copies up to `limit` bytes of the payload to p->bytes, and pads them to PEEK_SIZE with zeros.
static __always_inline bool peek_up_to(struct __sk_buff* skb, struct packet* p, __u32 at,
                                       __u64 limit) {
  __builtin_memset(p->bytes, 0, PEEK_SIZE);
  if (at >= p->size) return false;
  __u64 last = p->size - at - 1;
  barrier_var(last);  // the verifier must see the bounds of this very register
  if (last >= limit) last = limit - 1;
  barrier_var(last);
  return !bpf_skb_load_bytes(skb, p->offset + at, p->bytes, last + 1);
}

static __noinline bool peek(struct __sk_buff* skb, struct packet* p, __u32 at) {
  return peek_up_to(skb, p, at, PEEK_SIZE);
}

// Reads the IP header at p->offset, and moves behind it.
static __noinline bool read_ip(struct __sk_buff* skb, struct packet* p, bool from_pod) {
  __be32* source = from_pod ? p->own_address : p->key.address;
  __be32* target = from_pod ? p->key.address : p->own_address;
  __u32 header, total;
  if (p->ipv6) {
    struct ipv6hdr ip;
    if (bpf_skb_load_bytes(skb, p->offset, &ip, sizeof ip)) return false;
    __builtin_memcpy(source, &ip.saddr, sizeof ip.saddr);
    __builtin_memcpy(target, &ip.daddr, sizeof ip.daddr);
    p->transport = ip.nexthdr;
    header = sizeof ip;
    total = header + bpf_ntohs(ip.payload_len);
  } else {
    struct iphdr ip;
    if (bpf_skb_load_bytes(skb, p->offset, &ip, sizeof ip)) return false;
    if (ip.frag_off & bpf_htons(0x1fff)) return false;  // a later fragment
    source[0] = source[1] = target[0] = target[1] = 0;
    source[2] = target[2] = bpf_htonl(0xffff);
    source[3] = ip.saddr;
    target[3] = ip.daddr;
    p->transport = ip.protocol;
    header = ip.ihl * 4;
    total = bpf_ntohs(ip.tot_len);
  }
  p->offset += header;
  p->size = skb->len - p->offset;
  // Ethernet pads short packets, and packets above 64 KiB have no length.
  if (total > header && total - header < p->size) p->size = total - header;
  return peek_up_to(skb, p, 0, 16);
}

static bool is_unreachable(const struct packet* p) {
  if (p->ipv6) return p->transport == IPPROTO_ICMPV6 && p->bytes[0] == 1;
  // Code 4 only asks for smaller packets.
  return p->transport == IPPROTO_ICMP && p->bytes[0] == 3 && p->bytes[1] != 4;
}

// Fills in the packet. For ICMP's "unreachable", it describes the quoted packet.
static __noinline bool read_headers(struct __sk_buff* skb, struct packet* p) {
  if (skb->protocol != bpf_htons(ETH_P_IP) && skb->protocol != bpf_htons(ETH_P_IPV6)) return false;
  p->ipv6 = skb->protocol == bpf_htons(ETH_P_IPV6);
  p->key.veth = skb->ifindex;
  p->offset = ETH_HLEN;
  if (!read_ip(skb, p, p->from_pod)) return false;
  p->unreachable = !p->from_pod && is_unreachable(p);
  if (p->unreachable) {
    p->offset += 8;
    if (!read_ip(skb, p, true)) return false;
  }
  bool outgoing = p->from_pod || p->unreachable;
  p->key.own_port = be16(p->bytes + (outgoing ? 0 : 2));
  p->key.port = be16(p->bytes + (outgoing ? 2 : 0));
  p->seq = be32(p->bytes + 4);
  p->flags = p->bytes[13];
  __u32 header = p->transport == IPPROTO_TCP ? (p->bytes[12] >> 4) * 4 : 8;
  if (header > p->size) return false;
  p->offset += header;
  p->size -= header;
  return p->key.port != 0;
}
