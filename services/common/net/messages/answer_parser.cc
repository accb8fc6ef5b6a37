#include "services/common/net/messages/answer_parser.h"

#include <boost/beast/http/basic_parser.hpp>
#include <boost/beast/http/error.hpp>

#include "schemas/lib/base/strings.h"

namespace kubus::http {
namespace {

constexpr int kFirstFinalStatus = 200;

}  // namespace

class AnswerParser::Message final : public boost::beast::http::basic_parser<false> {
 public:
  using ErrorCode = boost::beast::error_code;

  Message(bool only_head, uint32_t max_header_bytes) {
    header_limit(max_header_bytes);
    body_limit(UINT64_MAX);
    skip(only_head);
  }

  ClientAnswer& answer() { return answer_; }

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

  ClientAnswer answer_;
  bool in_body_ = false;
};

AnswerParser::AnswerParser(bool only_head, uint32_t max_header_bytes)
    : only_head_(only_head),
      max_header_bytes_(max_header_bytes),
      message_(std::make_unique<Message>(only_head, max_header_bytes)) {}

AnswerParser::~AnswerParser() = default;

Status AnswerParser::feed(std::string_view bytes) {
  unparsed_.append(bytes);
  std::string_view rest = unparsed_;
  Message::ErrorCode code;
  while (!rest.empty() && !is_done() && !code) {
    rest.remove_prefix(message_->put(boost::asio::const_buffer(rest.data(), rest.size()), code));
    if (is_done() && answer().status < kFirstFinalStatus && answer().status != kSwitchingProtocols)
      message_ = std::make_unique<Message>(only_head_, max_header_bytes_);
  }
  unparsed_.erase(0, unparsed_.size() - rest.size());
  if (code == boost::beast::http::error::need_more && unparsed_.size() <= kMaxAnswerHeaderBytes)
    return {};
  fault_ = code;
  if (code) return Error(Code::kUnavailable, "malformed HTTP answer: " + code.message());
  return {};
}

Status AnswerParser::finish() {
  if (!message_->got_some()) fault_ = boost::beast::http::error::end_of_stream;
  if (!fault_ && !is_done()) message_->put_eof(fault_);
  if (!fault_) return {};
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

ClientAnswer& AnswerParser::answer() {
  return message_->answer();
}

}  // namespace kubus::http
