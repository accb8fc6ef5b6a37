#include "cli/login/calls.h"

#include <fmt/format.h>

#include <boost/asio/io_context.hpp>
#include <chrono>
#include <optional>
#include <utility>

#include "schemas/lib/options/program.h"
#include "services/common/net/url/redirect.h"
#include "services/common/net/url/url.h"

namespace kubus::cli {

http::DownloadOptions trusting(const std::string& authority_pem) {
  http::DownloadOptions options;
  if (authority_pem.empty()) options.authority = http::DownloadOptions::Authority::kSystem;
  options.ca_pem = authority_pem;
  return options;
}

Result<http::ClientAnswer> send_call(const login::Call& call, http::DownloadOptions options,
                                     const http::Headers& headers) {
  constexpr uint32_t kMaxHeaderBytes = 64 << 10;
  constexpr std::chrono::seconds kMaxWait{15};
  auto request = login::request_of(call);
  if (!request) return request.error();
  std::string server = targets::authority_of({true, request->host, request->port, ""});
  http::Headers& all = request->message.headers;
  all.emplace_back("Host", server);
  all.emplace_back("User-Agent", fmt::format("kubus/{}", version()));
  all.insert(all.end(), headers.begin(), headers.end());
  request->timeout = kMaxWait;
  options.max_header_bytes = kMaxHeaderBytes;
  options.rereads_files = false;
  boost::asio::io_context loop;
  std::optional<Result<http::ClientAnswer>> answer;
  auto client = http::Downloader::create(loop, std::move(options));
  if (client) {
    (*client)->fetch(*std::move(request), login::kMaxAnswerBytes,
                     [&](Result<http::ClientAnswer> a) { answer.emplace(std::move(a)); });
    while (!answer) loop.run_one();  // the request's deadline ends it
  } else {
    answer.emplace(client.error());
  }
  if (*answer) return *std::move(answer);
  return Error(answer->error().code == Code::kTimeout ? Code::kTimeout : Code::kUnavailable,
               fmt::format("can't reach https://{}: {}", server, answer->error().message));
}

Result<http::ClientAnswer> fetch_document(std::string url, const http::DownloadOptions& options) {
  for (int redirects = 0;; ++redirects) {
    auto answer = send_call({url}, options);
    if (!answer || !targets::is_redirect(answer->status) || redirects == targets::kMaxRedirects)
      return answer;
    url = targets::redirected_url(*targets::parse_url(url), answer->header("location"));
  }
}

}  // namespace kubus::cli
