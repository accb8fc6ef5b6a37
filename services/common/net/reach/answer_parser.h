// Parses the answers of HTTP/1.1 servers from bytes that are split anywhere. Pure.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "services/common/net/reach/https.h"

namespace kubus::reach {

constexpr int kSwitchingProtocols = 101;

// Reads one answer. Skips interim ones such as "100 Continue".
class AnswerParser {
 public:
  // `only_head`: the request's method was HEAD.
  explicit AnswerParser(bool only_head);
  ~AnswerParser();
  AnswerParser(const AnswerParser&) = delete;
  AnswerParser& operator=(const AnswerParser&) = delete;

  // Returns kUnavailable for a malformed answer, and for headers above 256 KiB.
  Status feed(std::string_view bytes);
  // Notes that the server has closed the connection. Returns kUnavailable if the answer is
  // incomplete.
  Status finish();

  bool has_head() const;
  bool is_done() const;
  // Whether the answer is complete, and its connection can carry another request.
  bool is_reusable() const;
  std::optional<uint64_t> length() const;
  // Headers exclude trailers. The owner may remove the part of the body that it has passed on.
  Answer& answer();
  std::string header(std::string_view name) const;  // the first value; "" if there is none
  // Removes the bytes that followed the answer.
  std::string take_rest() { return std::exchange(unparsed_, {}); }

 private:
  class Message;
  bool only_head_;
  std::unique_ptr<Message> message_;
  std::string unparsed_;
};

}  // namespace kubus::reach
