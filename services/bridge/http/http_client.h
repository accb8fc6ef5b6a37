// The bridge's way to webhooks, as its deterministic part sees it.
#pragma once

#include <charconv>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "bus/ports/clock.h"
#include "schemas/lib/base/result.h"
#include "services/common/net/messages/messages.h"
#include "services/common/net/url/url.h"

namespace kubus::bridge {

using targets::parse_url;
using targets::Url;

struct HttpPost {
  Url url;
  http::RequestMessage message;  // POST by default; the client sets the target from `url`
  std::string token_file = {};   // "" : none; read for each request: `Authorization: Bearer …`
  bus::Duration timeout = std::chrono::seconds(10);
  // For a Service of the cluster: sends to each ready endpoint. One that accepts is a success.
  bool to_all_endpoints = false;
  bool body_has_credentials = false;    // then no redirect to another server is followed
  std::vector<size_t> recipients = {};  // of an e-mail: indexes in MailAccount::to
};

struct ClientAnswer {
  // For an e-mail, the SMTP reply to its content; 0 if the server has accepted no recipient.
  int status = 0;
  http::Headers headers = {};  // names in lower case
  std::string body = {};
  // A redirect has led to another resource, and not just to another address of the same one.
  bool diverted = false;
  // The server is inside the cluster. The body must not reach a status or a log.
  bool from_inside = false;
  // For an e-mail, the SMTP reply to each recipient, by its index in MailAccount::to.
  std::map<size_t, int> recipient_replies = {};

  std::string header(std::string_view name) const { return http::first_header(headers, name); }
};

struct MailAccount {
  std::string from;
  std::vector<std::string> to;
  std::string username, password;
  std::string ca_pem;  // "": the system's authorities
};

// Returns nullopt unless the header Retry-After starts with a number of seconds.
inline std::optional<std::chrono::seconds> retry_after(const ClientAnswer& answer) {
  std::string text = answer.header("retry-after");
  int count = -1;
  std::from_chars(text.data(), text.data() + text.size(), count);
  return count < 0 ? std::nullopt : std::optional(std::chrono::seconds(count));
}

class HttpClient {
 public:
  using Done = std::function<void(Result<ClientAnswer>)>;
  virtual ~HttpClient() = default;  // what is under way ends without its callback
  // `done` is called once, never before this has returned. An error: there was no whole answer;
  // whether the target took the body is not known. An answer has only the beginning of its body.
  virtual void post(HttpPost request, Done done) = 0;
};

}  // namespace kubus::bridge
