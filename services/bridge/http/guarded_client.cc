#include "services/bridge/http/guarded_client.h"

#include <fmt/format.h>

#include <set>

#include "schemas/lib/base/strings.h"
#include "services/bridge/http/beast_client.h"
#include "services/common/net/http/download.h"

namespace kubus::bridge {
namespace {

constexpr int kMaxRedirects = 5;
constexpr size_t kMaxReplicas = 8;

bool repeats_request(int status) {
  return status == 301 || status == 302 || status == 307 || status == 308;
}

// Errors don't show `location`, which can contain credentials.
Status redirect(std::string location, HttpPost* request) {
  const Url& from = request->url;
  location.resize(std::min(location.find('#'), location.size()));
  if (location.starts_with("//")) {
    location.insert(0, from.tls ? "https:" : "http:");
  } else if (location.starts_with('/')) {
    location.insert(0, targets::origin_of(from));
  }
  auto to = parse_url(location);
  if (!to) return Error(Code::kUnavailable, "the target redirects to an invalid or relative URL");
  if (from.tls && !to->tls)
    return Error(Code::kForbidden, "the target redirects from https to http");
  // Any other header can be a credential.
  bool upgraded = to->tls && to->host == from.host && from.port == "80" && to->port == "443";
  if (!upgraded && targets::origin_of(*to) != targets::origin_of(from)) {
    if (request->body_has_credentials)
      return Error(Code::kForbidden, "the target redirects to another server");
    std::erase_if(request->message.headers, [](const auto& header) {
      return header.first != "Content-Type" && !header.first.starts_with("webhook-");
    });
  }
  request->url = *to;
  return {};
}

// A move to https, to another host or to a path with a final slash keeps the resource. The root of
// another host is rather its home page.
bool is_same_resource(const Url& from, const Url& to) {
  auto path_of = [](std::string_view target) { return trimmed(take_until(&target, '?'), "/"); };
  if (path_of(from.target) != path_of(to.target)) return false;
  return !path_of(to.target).empty() || (from.host == to.host && from.tls != to.tls);
}

class GuardedClient final : public HttpClient {
 public:
  GuardedClient(const Network& network, std::string ns) : network_(network), ns_(std::move(ns)) {}

  Status open(boost::asio::io_context& loop, const std::string& ca_pem, http::Proxies proxies) {
    using Authority = http::DownloadOptions::Authority;
    http::DownloadOptions options;
    options.authority = ca_pem.empty() ? Authority::kSystem : Authority::kGiven;
    options.rereads_files = false;
    options.keeps_connection = true;
    options.ca_pem = ca_pem;
    options.permits = [this](const std::string& address) {
      was_inside_ = was_inside_ || network_.is_inside(address);
      return network_.permits(address);
    };
    options.proxy_for = [this, proxies = std::move(proxies)](
                            const http::Destination& to) -> Result<std::optional<http::Proxy>> {
      // Only this callback knows the port.
      if (Status s = network_.permits_from(ns_, {to.address, to.port}); !s) return s.error();
      auto proxy = proxies.choose(to);
      if (!proxy) {
        proxy.error().message = "the cluster's " + proxy.error().message +
                                "; an administrator can correct it and run `kubus up --restart`";
      }
      bool direct = (proxy && !proxy->has_value()) || network_.is_local(to.address);
      return direct ? std::optional<http::Proxy>() : proxy;
    };
    auto client = http::Downloader::create(loop, std::move(options));
    if (!client) return Error(Code::kInvalid, client.error().message);
    client_ = *std::move(client);
    return {};
  }

  void post(HttpPost request, Done done) override {
    size_t count = request.to_all_endpoints ? count_endpoints(request.url) : 1;
    if (count == 1) return send(std::move(request), turn_, 0, std::move(done));
    // Waits for all answers, or the next request could overtake this one.
    struct Answers {
      size_t pending;
      std::optional<Result<ClientAnswer>> best;
    };
    auto all = std::make_shared<Answers>(Answers{count, {}});
    for (size_t i = 0; i < count; ++i) {
      send(request, i, 0, [all, done](Result<ClientAnswer> answer) {
        if (!all->best || !*all->best || (answer && answer->status / 100 == 2))
          all->best = std::move(answer);
        if (--all->pending == 0) done(*std::move(all->best));
      });
    }
  }

 private:
  // Returns 1 if the URL names no Service with several endpoints.
  size_t count_endpoints(const Url& url) const {
    std::set<std::pair<std::string, std::string>> seen;
    while (seen.size() < kMaxReplicas) {
      auto found = network_.find_service({url.host, url.port}, seen.size());
      if (!found || !*found || !seen.emplace((*found)->host, (*found)->port).second) break;
    }
    return std::max<size_t>(seen.size(), 1);
  }

  Result<http::ClientRequest> request_for(const HttpPost& post, size_t turn) const {
    auto endpoint = network_.find_service({post.url.host, post.url.port}, turn);
    if (!endpoint) return endpoint.error();
    // A kept connection passes no callback.
    if (Status s = network_.permits_from(
            ns_, endpoint->value_or(Network::Endpoint{post.url.host, post.url.port}));
        !s)
      return s.error();
    auto request = request_of(post);
    if (request && *endpoint) {
      request->via_host = (*endpoint)->host;
      request->port = (*endpoint)->port;
    }
    return request;
  }

  void send(HttpPost post, size_t turn, int redirects, Done done) {
    auto request = request_for(post, turn);
    auto then = [this, post = std::move(post), turn, redirects,
                 done = std::move(done)](const Result<http::ClientAnswer>& got) mutable {
      if (!got || got->status / 100 == 5) ++turn_;
      if (!got && redirects > 0)
        return done(
            Error(got.error().code, fmt::format("after a redirect: {}", got.error().message)));
      if (!got || !repeats_request(got->status)) {
        auto answer = answer_of(got, post.timeout);
        if (answer) answer->from_inside = was_inside_;
        return done(std::move(answer));
      }
      if (redirects == kMaxRedirects)
        return done(Error(Code::kUnavailable, "the target redirects too often"));
      const Url from = post.url;
      if (Status s = redirect(got->header("location"), &post); !s) return done(s.error());
      auto marked = [diverted = !is_same_resource(from, post.url),
                     done = std::move(done)](Result<ClientAnswer> answer) {
        if (answer && diverted) answer->diverted = true;
        done(std::move(answer));
      };
      send(std::move(post), turn, redirects + 1, std::move(marked));
    };
    client_->fetch(std::move(request), kMostAnswerBytes, std::move(then));
  }

  const Network& network_;
  std::string ns_;
  size_t turn_ = 0;  // after a failure, the next endpoint of a Service is tried
  // NetworkPolicies don't hold for a Pod's own machine, so bodies of answers could reveal what the
  // Subscription's readers can't reach. Stays set, because requests can overlap.
  bool was_inside_ = false;
  std::unique_ptr<http::Downloader> client_;
};

}  // namespace

Result<std::unique_ptr<HttpClient>> make_guarded_client(boost::asio::io_context& loop,
                                                        const Network& network,
                                                        const std::string& ca_pem,
                                                        http::Proxies proxies, std::string ns) {
  auto client = std::make_unique<GuardedClient>(network, std::move(ns));
  if (Status s = client->open(loop, ca_pem, std::move(proxies)); !s) return s.error();
  return std::unique_ptr<HttpClient>(std::move(client));
}

}  // namespace kubus::bridge
