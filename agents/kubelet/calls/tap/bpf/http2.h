// The frames of unencrypted HTTP/2. Headers are compressed, so statuses aren't read.
#pragma once

#include "agents/kubelet/calls/tap/bpf/requests.h"

enum { H2_DATA, H2_HEADERS, H2_RST_STREAM = 3, H2_LAST_TYPE = 16 };
enum { H2_HEADER_SIZE = 9, H2_PREFACE_SIZE = 24, H2_END_HEADERS = 4 };

static __u32 frame_size(const __u8* b) {
  return H2_HEADER_SIZE + (be32(b) >> 8);
}

static bool is_http2_request(const struct packet* p) {
  const __u8* b = p->bytes;
  if (STARTS(b, "PRI * HTTP/2")) return true;
  return between(frame_size(b), H2_HEADER_SIZE + 3, p->size) && p->size > H2_HEADER_SIZE + 3 &&
         b[3] == H2_HEADERS && (b[4] & ~0x21) == H2_END_HEADERS && b[8] % 2;
}

// Handles the frame in p->bytes. Returns its size, or 0 if it is invalid.
static __noinline __u32 on_http2_frame(struct packet* p, struct connection* c) {
  const __u8* b = p->bytes;
  if (STARTS(b, "PRI ")) return H2_PREFACE_SIZE;
  if (p->size - p->cursor < H2_HEADER_SIZE || b[3] > H2_LAST_TYPE || b[0] > 0x40) return 0;
  __u16 stream = be16(b + 7);
  struct request* r = &c->requests[stream / 2 % MAX_STREAMS];
  if (p->from_pod && b[3] == H2_HEADERS && r->state != WAITING) {
    *r = (struct request){p->now, stream, WAITING};
  } else if (r->stream == stream) {
    if (b[3] == H2_RST_STREAM)
      cancel(p, c, r);
    else if (b[3] <= H2_HEADERS && p->from_pod)
      r->sent_at = p->now;
    else if (b[3] <= H2_HEADERS)
      answer(p, c, r, TAP_ANSWERS);
  }
  return frame_size(b);
}
