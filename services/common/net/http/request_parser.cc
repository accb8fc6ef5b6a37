#include "services/common/net/http/request_parser.h"

#include <boost/beast/http/error.hpp>

#include "schemas/lib/base/strings.h"
#include "services/common/net/http/answer.h"

namespace kubus::http {

RequestParser::RequestParser(size_t max_header_bytes, size_t max_body_bytes,
                             decltype(HttpOptions::streams_body) streams_body)
    : streams_body_(streams_body) {
  header_limit(static_cast<uint32_t>(max_header_bytes));
  body_limit(max_body_bytes);
}

bool RequestParser::expects_continue() const {
  return to_lower(request_.header("expect")) == "100-continue";
}

bool RequestParser::take(HttpRequest* out) {
  *out = std::move(request_);
  return kubus::http::parse_target(target_, out);
}

void RequestParser::on_request_impl(boost::beast::http::verb, Text method, Text target, int version,
                                    ErrorCode&) {
  constexpr int kHttp11 = 11;
  request_.chunks = version >= kHttp11;
  request_.method = std::string(method);
  target_ = std::string(target);
  if (streams_body_ == nullptr || !streams_body_(request_.method, target_)) return;
  request_.streamed_body = streamed_body_ = std::make_shared<StreamedBody>();
  body_limit(UINT64_MAX);
}

void RequestParser::on_field_impl(boost::beast::http::field, Text name, Text value,
                                  ErrorCode& error) {
  if (request_.headers.size() >= kMaxHeaders) {
    error = boost::beast::http::error::header_limit;
    return;
  }
  request_.headers.emplace(to_lower({name.data(), name.size()}), std::string(value));
}

void RequestParser::on_body_init_impl(const boost::optional<uint64_t>& length, ErrorCode&) {
  if (length && !streamed_body_) request_.body.reserve(*length);  // its limit has been checked
}

size_t RequestParser::on_body_impl(Text bytes, ErrorCode&) {
  (streamed_body_ ? streamed_body_->bytes : request_.body).append(bytes.data(), bytes.size());
  return bytes.size();
}

size_t RequestParser::on_chunk_body_impl(uint64_t, Text bytes, ErrorCode& error) {
  return on_body_impl(bytes, error);
}

}  // namespace kubus::http
