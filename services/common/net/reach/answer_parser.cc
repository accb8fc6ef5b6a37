#include "services/common/net/reach/answer_parser.h"

#include <boost/beast/http/basic_parser.hpp>
#include <boost/beast/http/error.hpp>

#include "schemas/lib/base/strings.h"

namespace kubus::reach {
namespace {

constexpr uint32_t kMaxAnswerHeaderBytes = 256 << 10;
constexpr int kFirstFinalStatus = 200;

}  // namespace

class AnswerParser::Message final : public boost::beast::http::basic_parser<false> {
 public:
  using ErrorCode = boost::beast::error_code;

  explicit Message(bool only_head) {
    header_limit(kMaxAnswerHeaderBytes);
    body_limit(UINT64_MAX);
    skip(only_head);
  }

  Answer& answer() { return answer_; }

 private:
  using Text = boost::beast::string_view;

  void on_request_impl(boost::beast::http::verb, Text, Text, int, ErrorCode&) override {}
  void on_response_impl(int code, Text, int, ErrorCode&) override { answer_.status = code; }
  void on_field_impl(boost::beast::http::field, Text name, Text value, ErrorCode&) override {
    if (!in_body_)
      answer_.headers.emplace_back(to_lower({name.data(), name.size()}), std::string(value));
  }
  void on_header_impl(ErrorCode&) override { in_body_ = true; }
  void on_body_init_impl(const boost::optional<uint64_t>&, ErrorCode&) override {}
  size_t on_body_impl(Text bytes, ErrorCode&) override {
    answer_.body.append(bytes.data(), bytes.size());
    return bytes.size();
  }
  void on_chunk_header_impl(uint64_t, Text, ErrorCode&) override {}
  size_t on_chunk_body_impl(uint64_t, Text bytes, ErrorCode& error) override {
    return on_body_impl(bytes, error);
  }
  void on_finish_impl(ErrorCode&) override {}

  Answer answer_;
  bool in_body_ = false;
};

AnswerParser::AnswerParser(bool only_head)
    : only_head_(only_head), message_(std::make_unique<Message>(only_head)) {}

AnswerParser::~AnswerParser() = default;

Status AnswerParser::feed(std::string_view bytes) {
  unparsed_.append(bytes);
  std::string_view rest = unparsed_;
  Message::ErrorCode code;
  while (!rest.empty() && !is_done() && !code) {
    rest.remove_prefix(message_->put(boost::asio::const_buffer(rest.data(), rest.size()), code));
    if (is_done() && answer().status < kFirstFinalStatus && answer().status != kSwitchingProtocols)
      message_ = std::make_unique<Message>(only_head_);
  }
  unparsed_.erase(0, unparsed_.size() - rest.size());
  if (code == boost::beast::http::error::need_more && unparsed_.size() <= kMaxAnswerHeaderBytes)
    return {};
  if (code) return Error(Code::kUnavailable, "malformed HTTP answer: " + code.message());
  return {};
}

Status AnswerParser::finish() {
  Message::ErrorCode incomplete;
  if (has_head() && !is_done()) message_->put_eof(incomplete);
  if (!incomplete && is_done()) return {};
  return Error(Code::kUnavailable, "the server closed the connection without a complete answer");
}

bool AnswerParser::has_head() const {
  return message_->is_header_done();
}

bool AnswerParser::is_done() const {
  return message_->is_done();
}

bool AnswerParser::is_reusable() const {
  return is_done() && message_->keep_alive() && unparsed_.empty() &&
         message_->answer().status != kSwitchingProtocols;
}

std::optional<uint64_t> AnswerParser::length() const {
  auto bytes = message_->content_length();
  return bytes ? std::optional(*bytes) : std::nullopt;
}

Answer& AnswerParser::answer() {
  return message_->answer();
}

std::string AnswerParser::header(std::string_view name) const {
  for (const auto& [key, value] : message_->answer().headers) {
    if (key == name) return value;
  }
  return "";
}

}  // namespace kubus::reach
