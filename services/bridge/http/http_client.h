// The bridge's way to webhooks, as its deterministic part sees it.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "bus/ports/clock.h"
#include "schemas/lib/base/result.h"
#include "services/common/net/url/url.h"

namespace kubus::bridge {

using targets::parse_url;
using targets::Url;

struct HttpPost {
  Url url;
  std::vector<std::pair<std::string, std::string>> headers;
  std::string token_file;  // "" : none; read for each request: `Authorization: Bearer …`
  std::string body;
  bus::Duration timeout = std::chrono::seconds(10);
  // For a Service of the cluster: sends to each ready endpoint. One that accepts is a success.
  bool to_all_endpoints = false;
};

struct HttpAnswer {
  int status = 0;
  std::optional<int> retry_after_seconds;
  std::string text;  // the beginning of the body
};

class HttpClient {
 public:
  using Done = std::function<void(Result<HttpAnswer>)>;
  virtual ~HttpClient() = default;  // what is under way ends without its callback
  // `done` is called once, never before this has returned. An error: there was no whole answer;
  // whether the target took the body is not known.
  virtual void post(HttpPost request, Done done) = 0;
};

}  // namespace kubus::bridge
