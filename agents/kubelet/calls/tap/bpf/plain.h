// The requests and replies of HTTP/1, PostgreSQL, MySQL and Redis.
#pragma once

#include "agents/kubelet/calls/tap/bpf/requests.h"

// A reply is a tap_counter, or one of these: the answer is still to come, or it doesn't count.
enum { INTERIM = TAP_COUNTERS, PREPARED };
// An error is found among this many messages at the start of a reply.
enum { MAX_MESSAGES = 16 };

static __noinline bool is_http_request(const __u8* b) {
  return STARTS(b, "GET /") || STARTS(b, "POST ") || STARTS(b, "PUT /") || STARTS(b, "HEAD ") ||
         STARTS(b, "DELETE ") || STARTS(b, "PATCH ") || STARTS(b, "OPTIONS ") ||
         STARTS(b, "GET http://");
}

static int http_reply(struct connection* c, const __u8* b) {
  if (!STARTS(b, "HTTP/1.")) return TAP_ANSWERS;
  const __u8* status = b + 9;
  if (STARTS(status, "101")) {  // Switching Protocols
    c->protocol = TAP_UNKNOWN;
    c->trust = 0;
    return TAP_ANSWERS;
  }
  if (status[0] == '1') return INTERIM;
  if (STARTS(status, "401") || STARTS(status, "403") || STARTS(status, "407")) return TAP_DENIED;
  if (status[0] == '4') return TAP_REJECTED;
  return status[0] == '5' ? TAP_ERRORS : TAP_ANSWERS;
}

// Matches StartupMessage and SSLRequest, or else Query, Parse, Bind, Execute and a password.
static __noinline bool is_postgres_request(const struct packet* p) {
  const __u8* b = p->bytes;
  if (be32(b) == p->size) return STARTS(b + 4, "\0\3\0") || be32(b + 4) == 80877103;
  if (p->size < 6 || !between(be32(b + 1), 5, p->size - 1)) return false;
  return b[0] == 'Q' || b[0] == 'P' || b[0] == 'B' || b[0] == 'E' || b[0] == 'p';
}

static __noinline int kind_of_sqlstate(const __u8* state) {
  if (STARTS(state, "28") || STARTS(state, "42501")) return TAP_DENIED;
  // Constraints, conflicts, statements after either, and exceptions that the application raises.
  if (STARTS(state, "23") || STARTS(state, "40") || STARTS(state, "25P02") ||
      STARTS(state, "P0001") || STARTS(state, "45"))
    return TAP_REJECTED;
  return TAP_ERRORS;
}

// `text` is an SQL statement, or the tag with which PostgreSQL completes one. COMMIT is a call,
// because it does the writing.
static __noinline bool only_prepares(const __u8* text) {
  return STARTS_IN_ANY_CASE(text, "begin") || STARTS_IN_ANY_CASE(text, "start t") ||
         STARTS_IN_ANY_CASE(text, "rollback") || STARTS_IN_ANY_CASE(text, "savepoint") ||
         STARTS_IN_ANY_CASE(text, "release") || STARTS_IN_ANY_CASE(text, "set") ||
         STARTS_IN_ANY_CASE(text, "reset") || STARTS_IN_ANY_CASE(text, "discard") ||
         STARTS_IN_ANY_CASE(text, "deallocate");
}

// Matches a row, the start of a copy, the end of a ping, and the completion of a call.
static __noinline void note_postgres_result(struct packet* p) {
  const __u8* b = p->bytes;
  if (b[0] == 'D' || b[0] == 'G' || b[0] == 'H' || b[0] == 'I' ||
      (b[0] == 'C' && !only_prepares(b + 5)))
    p->has_result = true;
}

static __noinline int postgres_reply(struct __sk_buff* skb, struct packet* p) {
  const __u8* b = p->bytes;
  if (p->size == 1) return PREPARED;  // the reply to SSLRequest
  if (b[0] == 'N' && be32(b + 1) + 1 == p->size) return INTERIM;
  p->cursor = 0;
  p->has_result = false;
  for (int i = 0; i < MAX_MESSAGES && b[0] != 'E'; ++i) {
    note_postgres_result(p);
    p->cursor += 1 + be32(b + 1);
    if (!peek(skb, p, p->cursor)) break;
  }
  if (b[0] != 'E') return p->has_result || p->cursor > p->size ? TAP_ANSWERS : PREPARED;
  if (!STARTS(b, "E\0\0") || b[5] != 'S') return TAP_ANSWERS;
  for (int i = 6; i < PEEK_SIZE - 7; ++i) {
    if (STARTS(b + i, "\0C")) return kind_of_sqlstate(b + i + 2);
  }
  return TAP_ANSWERS;
}

enum {
  COM_QUIT = 1,
  COM_INIT_DB,
  COM_QUERY,
  COM_PREPARE = 22,
  COM_EXECUTE,
  COM_LONG_DATA,
  COM_CLOSE,
  COM_RESET_STATEMENT,
  COM_RESET_CONNECTION = 31
};
enum { MYSQL_ERROR = 0xff, MYSQL_PORT = 3306 };

static __u32 mysql_size(const __u8* b) {
  return 4 + (b[0] | b[1] << 8 | b[2] << 16);
}
static __u32 mysql_error_code(const __u8* b) {
  return b[4] == MYSQL_ERROR ? b[5] | b[6] << 8 : 0;
}

// A server begins with its version, or with an error such as "Too many connections".
static bool is_mysql_greeting(const struct packet* p) {
  const __u8* b = p->bytes;
  if (mysql_size(b) != p->size || b[3] != 0) return false;
  return (b[4] == 10 && between(b[5], '1', '9')) || between(mysql_error_code(b), 1000, 1200);
}

static bool is_mysql_request(const struct packet* p) {
  const __u8* b = p->bytes;
  if (mysql_size(b) != p->size) return false;
  if (b[3] != 0) return true;  // a step of the login
  return between(b[4], COM_INIT_DB, COM_RESET_CONNECTION) && b[4] != COM_LONG_DATA &&
         b[4] != COM_CLOSE;
}

static __noinline enum purpose purpose_of_mysql_request(const __u8* b) {
  if (b[3] != 0 || b[4] == COM_INIT_DB || b[4] == COM_PREPARE || b[4] == COM_RESET_STATEMENT ||
      b[4] == COM_RESET_CONNECTION)
    return PREPARATION;
  // Since MySQL 8, two bytes can say that the query has no attributes.
  return b[4] == COM_QUERY && only_prepares(b[5] ? b + 5 : b + 7) ? PREPARATION : CALL;
}

static __noinline int mysql_reply(struct __sk_buff* skb, struct packet* p) {
  const __u8* b = p->bytes;
  if (b[3] == 0 && b[4] != MYSQL_ERROR) return PREPARED;  // the greeting
  p->cursor = 0;
  for (int i = 0; i < MAX_MESSAGES && b[4] != MYSQL_ERROR; ++i) {
    p->cursor += mysql_size(b);
    if (!peek(skb, p, p->cursor)) return TAP_ANSWERS;
  }
  __u32 code = mysql_error_code(b);
  // MariaDB reports progress with the code 0xffff.
  if (!between(code, 1000, 0xfffe) || p->cursor + mysql_size(b) != p->size) return TAP_ANSWERS;
  // No access to a database, from a host, to a table, to a column or to an operation.
  if (code == 1044 || code == 1130 || code == 1142 || code == 1143 || code == 1227)
    return TAP_DENIED;
  return b[7] == '#' ? kind_of_sqlstate(b + 8) : TAP_ERRORS;
}

static __noinline bool is_redis_request(const __u8* b) {
  if (b[0] != '*' || !between(b[1], '1', '9')) return false;
  return STARTS(b + 2, "\r\n$") || STARTS(b + 3, "\r\n$") || STARTS(b + 4, "\r\n$");
}

// Inline commands look like any text, so only these replies reveal their protocol.
static __noinline bool is_redis_error(const __u8* b) {
  return STARTS(b, "-NOAUTH ") || STARTS(b, "-WRONGPASS ") || STARTS(b, "-OOM command") ||
         STARTS(b, "-READONLY ") || STARTS(b, "-MISCONF ") || STARTS(b, "-LOADING ");
}

static __noinline enum purpose purpose_of_redis_request(const __u8* b) {
  const __u8* name = b + sizeof "*1\r\n$5\r\n" - 1;
  if (STARTS_IN_ANY_CASE(name, "hello") || STARTS_IN_ANY_CASE(name, "client") ||
      STARTS_IN_ANY_CASE(name, "info"))
    return PROBE;
  if (STARTS_IN_ANY_CASE(name, "auth") || STARTS_IN_ANY_CASE(name, "select") ||
      STARTS_IN_ANY_CASE(name, "multi") || STARTS_IN_ANY_CASE(name, "discard") ||
      STARTS_IN_ANY_CASE(name, "watch") || STARTS_IN_ANY_CASE(name, "unwatch"))
    return PREPARATION;
  return CALL;
}

static __noinline int kind_of_redis_error(struct connection* c, const __u8* b) {
  if (STARTS(b, "-WRONGPASS") || STARTS(b, "-ERR invalid pass")) return TAP_DENIED;
  if (STARTS(b, "-ERR max")) return TAP_ERRORS;  // too many clients, whatever the request
  if (c->purpose == PROBE) {
    // Some clients log in next. Others give up, which counts when they close the connection.
    if (STARTS(b, "-NOAUTH")) c->lacks_login = true;
    if (STARTS(b, "-ERR") || STARTS(b, "-NO")) return PREPARED;
  }
  if (STARTS(b, "-NOAUTH") || STARTS(b, "-NOPERM") || STARTS(b, "-DENIED")) return TAP_DENIED;
  if (STARTS(b, "-NOSCRIPT") || STARTS(b, "-MOVED") || STARTS(b, "-ASK") ||
      STARTS(b, "-TRYAGAIN") || STARTS(b, "-BUSYGROUP") || STARTS(b, "-BUSYKEY"))
    return TAP_REJECTED;
  return TAP_ERRORS;
}

// Skips the replies with which a pipeline or a transaction begins.
static __noinline int redis_reply(struct __sk_buff* skb, struct packet* p, struct connection* c) {
  const __u8* b = p->bytes;
  const bool answers_call = c->purpose == CALL && !STARTS(b, "+QUEUED");
  if (c->purpose != PROBE || b[0] != '-') c->lacks_login = false;
  p->cursor = 0;
  for (int i = 0; i < MAX_MESSAGES && (STARTS(b, "+OK\r") || STARTS(b, "+QUEUED")); ++i) {
    p->cursor += b[1] == 'O' ? sizeof "+OK\r\n" - 1 : sizeof "+QUEUED\r\n" - 1;
    if (!peek(skb, p, p->cursor)) return answers_call ? TAP_ANSWERS : PREPARED;
  }
  if (b[0] == '-' && between(b[1], 'A', 'Z') && between(b[2], 'A', 'Z'))
    return kind_of_redis_error(c, b);
  return c->purpose == PROBE && !p->cursor ? PREPARED : TAP_ANSWERS;
}

static __noinline void on_plain_request(struct packet* p, struct connection* c) {
  struct request* r = c->requests;
  if (c->protocol == TAP_UNKNOWN) return ask_if_trusted(p, c);
  if (c->protocol == TAP_REDIS && is_redis_request(p->bytes)) {
    // In a pipeline, the oldest request is measured. A replica's reports get no answer.
    if (r->state >= WAITING || STARTS(p->bytes + 4, "$8\r\nREPLCONF")) return;
    c->purpose = purpose_of_redis_request(p->bytes);
    return ask(p, r, WAITING);
  }
  if (c->protocol == TAP_MYSQL && is_mysql_request(p)) {
    c->purpose = purpose_of_mysql_request(p->bytes);
    return ask(p, r, WAITING);
  }
  if ((c->protocol == TAP_HTTP1 && is_http_request(p->bytes)) ||
      (c->protocol == TAP_POSTGRES && is_postgres_request(p)))
    return ask(p, r, WAITING);
  // The request continues, unless this is a database's goodbye of five bytes.
  if (p->size != 5 || c->protocol == TAP_HTTP1) r->sent_at = p->now;
}

static __noinline void on_plain_reply(struct __sk_buff* skb, struct packet* p,
                                      struct connection* c) {
  int reply = TAP_ANSWERS;
  if (c->protocol == TAP_HTTP1)
    reply = http_reply(c, p->bytes);
  else if (c->protocol == TAP_POSTGRES)
    reply = postgres_reply(skb, p);
  else if (c->protocol == TAP_MYSQL)
    reply = mysql_reply(skb, p);
  else if (c->protocol == TAP_REDIS || is_redis_error(p->bytes))
    reply = redis_reply(skb, p, c);
  if (c->protocol == TAP_MYSQL && reply == TAP_ANSWERS && c->purpose != CALL) reply = PREPARED;
  // The rest of a pipeline may be answered in the next packet. JDBC sends BEGIN with its statement.
  if (reply == PREPARED) c->requests->state = c->protocol == TAP_MYSQL ? NO_REQUEST : TENTATIVE;
  if (reply < INTERIM) answer(p, c, c->requests, reply);
}
