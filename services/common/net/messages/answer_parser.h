// Parses the answers of HTTP/1.1 servers from bytes that are split anywhere. Pure.
#pragma once

#include <boost/system/error_code.hpp>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "schemas/lib/base/result.h"
#include "services/common/net/messages/messages.h"

namespace kubus::http {

constexpr int kSwitchingProtocols = 101;
constexpr uint32_t kMaxAnswerHeaderBytes = 256 << 10;

// Reads one answer. Skips interim ones such as "100 Continue".
class AnswerParser {
 public:
  // `only_head`: the request's method was HEAD or CONNECT.
  explicit AnswerParser(bool only_head, uint32_t max_header_bytes = kMaxAnswerHeaderBytes);
  ~AnswerParser();
  AnswerParser(const AnswerParser&) = delete;
  AnswerParser& operator=(const AnswerParser&) = delete;

  // Returns kUnavailable for a malformed answer, and for headers above the limit.
  Status feed(std::string_view bytes);
  // Notes that the server has closed the connection. Returns kUnavailable if the answer is
  // incomplete.
  Status finish();
  // Returns Beast's code for the error of feed() or finish().
  boost::system::error_code fault() const { return fault_; }

  bool has_head() const;
  bool is_done() const;
  // Whether the answer is complete, and its connection can carry another request.
  bool is_reusable() const;
  std::optional<uint64_t> length() const;
  // Headers exclude trailers. The owner may remove the part of the body that it has passed on.
  ClientAnswer& answer();
  // Removes the bytes that followed the answer.
  std::string take_rest() { return std::exchange(unparsed_, {}); }

 private:
  class Message;
  bool only_head_;
  uint32_t max_header_bytes_;
  boost::system::error_code fault_;
  std::unique_ptr<Message> message_;
  std::string unparsed_;
};

}  // namespace kubus::http
