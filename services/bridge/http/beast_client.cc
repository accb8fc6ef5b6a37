#include "services/bridge/http/beast_client.h"

#include "schemas/lib/base/utf8.h"
#include "services/common/host/os/files.h"

namespace kubus::bridge {
namespace {

constexpr size_t kShownBytes = 200;

Result<std::string> read_token(const std::string& path) {
  std::string text = read_or_empty(path);
  size_t end = text.find_last_not_of(" \t\r\n");
  if (end == text.npos) return Error(Code::kUnavailable, "cannot read a token from " + path);
  text.resize(end + 1);
  for (char c : text) {
    if (c <= ' ' || c >= 0x7F)
      return Error(Code::kUnavailable, path + " holds no token: it has blanks or control bytes");
  }
  return text;
}

}  // namespace

Result<http::ClientRequest> request_of(HttpPost post) {
  auto& [method, target, headers, body] = post.message;
  if (method.empty()) method = "POST";
  target = post.url.target;
  headers.insert(headers.begin(),
                 {{"Host", targets::authority_of(post.url)}, {"User-Agent", "kubus-bridge"}});
  if (!post.token_file.empty()) {
    auto token = read_token(post.token_file);
    if (!token) return token.error();
    headers.emplace_back("Authorization", "Bearer " + *token);
  }
  return http::ClientRequest{post.url.tls, post.url.host, post.url.port, std::move(post.message),
                             post.timeout};
}

Result<ClientAnswer> answer_of(const Result<http::ClientAnswer>& got, bus::Duration timeout) {
  if (!got && got.error().code == Code::kTimeout)
    return Error(
        Code::kTimeout,
        "no answer within " + std::to_string(timeout / std::chrono::milliseconds(1)) + " ms");
  if (!got) return got.error();
  return ClientAnswer{got->status, got->headers, got->body};
}

namespace {

class WebhookClient final : public HttpClient {
 public:
  explicit WebhookClient(std::unique_ptr<http::Downloader> client) : client_(std::move(client)) {}
  void post(HttpPost request, Done done) override {
    auto then = [done = std::move(done),
                 timeout = request.timeout](const Result<http::ClientAnswer>& got) {
      auto answer = answer_of(got, timeout);
      if (answer) answer->body.resize(utf8_prefix(answer->body, kShownBytes).size());
      done(std::move(answer));
    };
    client_->fetch(request_of(std::move(request)), kMostAnswerBytes, std::move(then));
  }

 private:
  std::unique_ptr<http::Downloader> client_;
};

}  // namespace

Result<std::unique_ptr<HttpClient>> make_http_client(boost::asio::io_context& loop,
                                                     const TlsOptions& options) {
  using Authority = http::DownloadOptions::Authority;
  auto client = http::Downloader::create(
      loop, {.ca_file = options.ca_file,
             .certificate_file = options.cert_file,
             .key_file = options.key_file,
             .authority = options.ca_file.empty() ? Authority::kSystem : Authority::kGiven,
             .rereads_files = false,
             .keeps_connection = true});
  if (!client) return Error(Code::kBadRequest, client.error().message);
  return std::unique_ptr<HttpClient>(std::make_unique<WebhookClient>(*std::move(client)));
}

}  // namespace kubus::bridge
