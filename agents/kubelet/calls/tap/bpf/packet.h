// Reads the headers and the payload of a packet.
#pragma once

#include <linux/if_ether.h>
#include <linux/in.h>
#include <linux/ip.h>
#include <linux/ipv6.h>

#include "agents/kubelet/calls/tap/bpf/state.h"
#include "services/common/kinds/calls/probe_ttl.h"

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

// `text` has only letters in lower case, and spaces.
static __always_inline bool equal_in_any_case(const __u8* bytes, const char* text, int size) {
  __u8 difference = 0;
  for (int i = 0; i < size; ++i) difference |= bytes[i] ^ text[i];
  return !(difference & ~0x20);
}
#define STARTS_IN_ANY_CASE(bytes, text) equal_in_any_case(bytes, text, sizeof(text) - 1)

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

// Returns bytes of a header. Most can be read in place, which is much faster than a copy.
static __always_inline const void* header_at(struct __sk_buff* skb, struct packet* p, __u32 size) {
  const __u8* start = (const __u8*)(long)skb->data + (p->offset & 0xff);
  if (start + size <= (const __u8*)(long)skb->data_end) return start;
  return bpf_skb_load_bytes(skb, p->offset, p->bytes, size) ? NULL : p->bytes;
}

// Reads the IP header at p->offset, and moves behind it. Returns the next header.
static __always_inline const __u8* read_ip(struct __sk_buff* skb, struct packet* p, bool from_pod) {
  __be32* source = from_pod ? p->own_address : p->key.address;
  __be32* target = from_pod ? p->key.address : p->own_address;
  __u32 header, total;
  if (p->ipv6) {
    const struct ipv6hdr* ip = header_at(skb, p, sizeof *ip);
    if (!ip) return NULL;
    __builtin_memcpy(source, &ip->saddr, sizeof ip->saddr);
    __builtin_memcpy(target, &ip->daddr, sizeof ip->daddr);
    p->transport = ip->nexthdr;
    header = sizeof *ip;
    total = header + bpf_ntohs(ip->payload_len);
  } else {
    const struct iphdr* ip = header_at(skb, p, sizeof *ip);
    if (!ip) return NULL;
    if (ip->frag_off & bpf_htons(0x1fff)) return NULL;  // a later fragment
    // A probe begins no flow, so its reply isn't counted either.
    if (from_pod && ip->ttl == KUBUS_PROBE_TTL) return NULL;
    source[0] = source[1] = target[0] = target[1] = 0;
    source[2] = target[2] = bpf_htonl(0xffff);
    source[3] = ip->saddr;
    target[3] = ip->daddr;
    p->transport = ip->protocol;
    header = ip->ihl * 4;
    total = bpf_ntohs(ip->tot_len);
  }
  p->offset += header;
  p->size = skb->len - p->offset;
  // Ethernet pads short packets, and packets above 64 KiB have no length.
  if (total > header && total - header < p->size) p->size = total - header;
  return header_at(skb, p, 16);
}

static bool is_unreachable(const struct packet* p, const __u8* b) {
  if (p->ipv6) return p->transport == IPPROTO_ICMPV6 && b[0] == 1;
  // Code 4 only asks for smaller packets.
  return p->transport == IPPROTO_ICMP && b[0] == 3 && b[1] != 4;
}

// Fills in the packet. For ICMP's "unreachable", it describes the quoted packet.
static __always_inline bool read_headers(struct __sk_buff* skb, struct packet* p) {
  if (skb->protocol != bpf_htons(ETH_P_IP) && skb->protocol != bpf_htons(ETH_P_IPV6)) return false;
  p->ipv6 = skb->protocol == bpf_htons(ETH_P_IPV6);
  p->key.veth = skb->ifindex;
  p->offset = ETH_HLEN;
  const __u8* b = read_ip(skb, p, p->from_pod);
  if (!b) return false;
  p->unreachable = !p->from_pod && is_unreachable(p, b);
  if (p->unreachable) {
    p->offset += 8;
    b = read_ip(skb, p, true);
    if (!b) return false;
  }
  bool outgoing = p->from_pod || p->unreachable;
  p->key.own_port = outgoing ? be16(b) : be16(b + 2);
  p->key.port = outgoing ? be16(b + 2) : be16(b);
  p->seq = be32(b + 4);
  p->flags = b[13];
  __u32 header = p->transport == IPPROTO_TCP ? (b[12] >> 4) * 4 : 8;
  if (header > p->size) return false;
  p->offset += header;
  p->size -= header;
  return p->key.port != 0;
}
