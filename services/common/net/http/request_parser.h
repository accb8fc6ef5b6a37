// Parses one HTTP/1.1 request into an HttpRequest. Beast's own container for headers refuses values
// above 64 KiB; Kubernetes accepts 1 MiB of headers.
#pragma once

#include <boost/beast/http/basic_parser.hpp>

#include "services/common/net/http/http.h"

namespace kubus::http {

class RequestParser final : public boost::beast::http::basic_parser<true> {
 public:
  // The request line and the headers together may have up to `max_header_bytes`.
  RequestParser(size_t max_header_bytes, size_t max_body_bytes,
                decltype(HttpOptions::streams_body) streams_body = nullptr);

  bool has_request_line() const { return !target_.empty(); }
  // Null unless the body is streamed. Then take() can precede its end.
  const std::shared_ptr<StreamedBody>& streamed_body() const { return streamed_body_; }
  // The client sends the body only after "100 Continue".
  bool expects_continue() const;
  // Moves the request out. Returns false if the target has malformed percent-encoding.
  bool take(HttpRequest* out);

 private:
  using ErrorCode = boost::beast::error_code;
  using Text = boost::beast::string_view;

  void on_request_impl(boost::beast::http::verb, Text method, Text target, int version,
                       ErrorCode&) override;
  void on_response_impl(int, Text, int, ErrorCode&) override {}
  void on_field_impl(boost::beast::http::field, Text name, Text value, ErrorCode&) override;
  void on_header_impl(ErrorCode&) override {}
  void on_body_init_impl(const boost::optional<uint64_t>& length, ErrorCode&) override;
  size_t on_body_impl(Text bytes, ErrorCode&) override;
  void on_chunk_header_impl(uint64_t, Text, ErrorCode&) override {}
  size_t on_chunk_body_impl(uint64_t, Text bytes, ErrorCode&) override;
  void on_finish_impl(ErrorCode&) override {}

  decltype(HttpOptions::streams_body) streams_body_;
  std::shared_ptr<StreamedBody> streamed_body_;
  HttpRequest request_;
  std::string target_;  // parsed late: its parts take many times its size
};

}  // namespace kubus::http
