#include "cli/objects/manifest_urls.h"

#include <fmt/format.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include "schemas/lib/base/strings.h"
#include "schemas/lib/options/program.h"
#include "services/common/net/proxies/proxies.h"
#include "services/common/net/url/redirect.h"

namespace kubus::cli {
namespace {

constexpr std::chrono::minutes kManifestUrlTime(1);

// Returns kTimeout if the loop is stopped.
Result<http::ClientAnswer> get_url(boost::asio::io_context& loop, const targets::Url& url,
                                   size_t max_bytes) {
  constexpr uint32_t kMaxHeaderBytes = 64 << 10;
  auto proxies = http::Proxies::from_environment();
  proxies.exceptions += ",127.0.0.0/8,::1";
  http::DownloadOptions options;
  options.authority = http::DownloadOptions::Authority::kSystem;
  options.rereads_files = false;
  options.max_header_bytes = kMaxHeaderBytes;
  options.proxy_for = [&](const http::Destination& to) { return proxies.choose(to); };
  auto client = http::Downloader::create(loop, std::move(options));
  if (!client) return client.error();
  http::ClientRequest request{url.tls, url.host, url.port, {"GET", url.target}, kManifestUrlTime};
  request.message.headers = {{"Host", targets::authority_of(url)},
                             {"User-Agent", fmt::format("kubus/{}", version())}};
  std::optional<Result<http::ClientAnswer>> answer;
  (*client)->fetch(std::move(request), max_bytes,
                   [&](Result<http::ClientAnswer> a) { answer.emplace(std::move(a)); });
  while (!answer && !loop.stopped()) loop.run_one();
  if (!answer) return Error(Code::kTimeout, "timed out");
  return *std::move(answer);
}

}  // namespace

bool is_manifest_url(const std::string& path) {
  return to_lower(path).starts_with("https://") || to_lower(path).starts_with("http://");
}

std::string url_without_credentials(const std::string& url) {
  std::string out = url.substr(0, url.find('?'));
  size_t host = out.find("//") + 2, at = out.rfind('@', out.find('/', host));
  return at == std::string::npos ? out : out.erase(host, at + 1 - host);
}

Result<std::string> fetch_manifests(std::string url, size_t max_bytes) {
  boost::asio::io_context loop;
  boost::asio::steady_timer deadline(loop, kManifestUrlTime);  // for all redirects together
  deadline.async_wait([&loop](const boost::system::error_code&) { loop.stop(); });
  bool was_tls = false;
  for (int redirects = 0; redirects <= targets::kMaxRedirects; ++redirects) {
    auto parts = targets::parse_url(url.substr(0, url.find('#')));
    if (!parts && redirects > 0) return Error(Code::kUnavailable, "it redirects to an invalid URL");
    if (!parts) return Error(Code::kBadRequest, "it must have the form http[s]://HOST[:PORT]/PATH");
    if (was_tls && !parts->tls) return Error(Code::kForbidden, "it redirects from https to http");
    was_tls = parts->tls;
    auto answer = get_url(loop, *parts, max_bytes);
    if (!answer) return answer.error();
    if (answer->status == 200 && trimmed(answer->body, " \r\n").starts_with('<'))
      return Error(Code::kInvalid, "it is a web page; give the URL of the raw file");
    if (answer->status == 200) return std::move(answer->body);
    if (!targets::is_redirect(answer->status))
      return Error(Code::kUnavailable, fmt::format("the server answers {}", answer->status));
    url = targets::redirected_url(*parts, answer->header("location"));
  }
  return Error(Code::kUnavailable, "it redirects too often");
}

}  // namespace kubus::cli
