// An answer on its way from a handler to a client, and the protocols that carry answers.
#pragma once

#include <chrono>
#include <deque>
#include <memory>
#include <optional>
#include <string>

#include "services/common/net/http/http.h"

namespace kubus::http {

class Connection;
using SteadyTime = std::chrono::steady_clock::time_point;

// A connection encrypts and sends about this much at once.
constexpr size_t kBatchBytes = 128 << 10;
// A client can send so much of a body that its handler hasn't taken.
constexpr uint32_t kStreamWindowBytes = 1 << 20;
// Of a request. Each costs far more than its bytes.
constexpr size_t kMaxHeaders = 1000;
constexpr int kBodyTooLarge = 413, kUrlTooLong = 414, kHeadersTooLarge = 431;

// The exchange fills it, and the protocol empties it.
struct Answer {
  // Moves the first bytes of the body, up to `count`, to the end of `out`.
  void take(size_t count, std::string* out);
  // Calls on_room if few bytes are queued.
  void report_room() const;
  // Drops the body and the handlers. Calls on_gone unless the answer was `sent` entirely.
  void end(bool sent);

  std::deque<Payload> body;
  size_t queued = 0;  // bytes in `body`
  size_t taken = 0;   // bytes of its first part that have left
  bool started = false, finished = false;
  bool broken = false;     // its exchange was destroyed before it was finished
  bool over = false;       // end() was called
  bool woken = false;      // the protocol has been notified, and has not checked it yet
  bool may_pause = false;  // the client may take nothing for any time
  bool only_head = false;
  int status = 0;
  // Shared, because the function may end the answer.
  std::shared_ptr<std::function<void()>> on_room;
  std::function<void()> on_gone;
  Headers headers;               // until they are sent
  std::optional<size_t> length;  // not set for streams
};

// Translates between a connection's decrypted bytes and exchanges. Its connection owns it.
class Protocol {
 public:
  virtual ~Protocol() = default;
  virtual void start() = 0;
  virtual void receive(std::string_view bytes) = 0;
  // Notes that the answer has changed. produce() follows in a later turn of the loop.
  virtual void wake(const std::shared_ptr<Answer>& answer) = 0;
  // Appends what waits, and stops early only when `out` has reached kBatchBytes.
  virtual void produce(std::string* out) = 0;
  // The kernel has taken all that was produced.
  virtual void sent() = 0;
  // Ends what has waited too long for the client.
  virtual void check(SteadyTime now) = 0;
  // Accepts no further requests, and ends the connection after the present answers.
  virtual void close() = 0;
  // Ends all answers: the connection carries nothing more.
  virtual void gone() = 0;
  // Returns true if no request is being answered.
  virtual bool is_idle() const = 0;
  // Returns true while a request is read or answered. Streams that may pause only count while bytes
  // are queued.
  virtual bool is_busy() const = 0;
  // Gives up the connection for an upgrade. Returns the bytes that were read behind the request, or
  // nothing if the protocol has no upgrades.
  virtual std::optional<std::string> leave() = 0;
};

std::unique_ptr<Protocol> serve_http1(Connection& connection);
std::unique_ptr<Protocol> serve_http2(Connection& connection);

// Returns the status line and the headers of HTTP/1.1, without the empty line.
std::string head_text(int status, const Headers& headers);

// Passes a complete request to the server's handler. The answer is 400 unless it has a
// `valid_target`.
void start_exchange(Connection& connection, std::shared_ptr<Answer> answer, HttpRequest request,
                    bool valid_target);
// Calls the handler's on_more in a later turn of the loop.
void report_more(Connection& connection, std::shared_ptr<StreamedBody> body);
// Answers a request that exceeds a limit: `status` is one of the three above.
void refuse_large(Connection& connection, std::shared_ptr<Answer> answer, int status);
void refuse_request(Connection& connection, std::shared_ptr<Answer> answer, int status,
                    std::string text);

}  // namespace kubus::http
