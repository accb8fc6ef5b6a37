#include "services/acme/name_check.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "schemas/lib/base/special_addresses.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/acme/names.h"
#include "services/common/net/http/name_lookup.h"
#include "services/common/net/url/url.h"

namespace kubus::acme {
namespace {

std::string path_of_check() {
  return std::string(kChallengePath) + kCheckToken;
}

// Let's Encrypt refuses 303.
bool is_redirect(int status) {
  return status == 301 || status == 302 || status == 307 || status == 308;
}

// Continues "HOST points to ADDRESS, " for an address that has answered on port 80.
std::string describe_wrong_answer(const std::string& host, const Answer& answer) {
  if (!answer.response)
    return fmt::format("which redirects to HTTPS, but its port 443 fails ({})",
                       answer.response.error().message);
  int status = answer.response->status;
  std::string out = fmt::format("where another server answers on port {} (status {})",
                                answer.tls ? 443 : 80, status);
  if (is_redirect(status))
    out += "; the check follows only one redirect, to the same path at https://" + host;
  return out;
}

}  // namespace

Status check_destination(const std::string& address) {
  auto parsed = ip::parse_address(address);  // fails for one with a scope, such as fe80::1%eth0
  std::string_view use = parsed ? ip::special_use_of(ip::unmapped(*parsed)) : ip::kLinkLocalUse;
  // /etc/hosts often gives a machine's own name a loopback address.
  if (use.empty() || use == ip::kLoopbackUse) return {};
  return Error(Code::kForbidden, std::string(use));
}

bool redirects_to_https(const std::string& host, const http::ClientAnswer& answer) {
  auto url = targets::parse_url(answer.header("location"));
  return is_redirect(answer.status) && url && url->tls && to_lower(url->host) == host &&
         url->port == "443" && url->target == path_of_check();
}

Failure judge_answers(const std::string& host, const Answers& answers,
                      const std::string& thumbprint, const Hosts& nodes) {
  std::string own = nodes.empty() ? "no node serves Ingresses"
                                  : fmt::format("the Ingress is at {}", fmt::join(nodes, ", "));
  Failure out{fault::kWrongAddress, fmt::format("DNS has no address for {}; {}", host, own)};
  bool reached = false;
  for (const auto& [address, answer] : answers) {
    std::string start = fmt::format("{} points to {}, ", host, address);
    bool is_node = nodes.contains(address);
    const auto& response = answer.response;
    if (response && response->status == 200 && response->body == kCheckToken + ("." + thumbprint)) {
      reached = true;
    } else if (response || answer.tls) {
      return {is_node ? fault::kPortClosed : fault::kWrongAddress,
              fmt::format("{}{}; {}", start, describe_wrong_answer(host, answer), own)};
    } else if (response.error().code == Code::kForbidden) {
      out = {fault::kWrongAddress, fmt::format("{}{}; {}", start, response.error().message, own)};
    } else {
      std::string hint = is_node ? "" : "; " + own;
      if (address.find(':') != std::string::npos)
        hint += "; a node answers on IPv6 only with `--ingress-ipv6 on`";
      out = {
          is_node ? fault::kPortClosed : fault::kUnreachable,
          fmt::format("{}whose port 80 is closed ({}){}", start, response.error().message, hint)};
    }
  }
  return reached ? Failure() : out;
}

struct NameCheck::Run {
  Hosts hosts, nodes;  // the first host is being checked
  std::string thumbprint;
  std::function<void(Failure)> done;
  std::unique_ptr<http::NameLookup> lookup;
  Answers answers;
  size_t expected_answers = 0;
};

NameCheck::NameCheck(boost::asio::io_context& loop, std::unique_ptr<http::Downloader> client)
    : loop_(loop), client_(std::move(client)) {}
NameCheck::~NameCheck() = default;

void NameCheck::start(const Hosts& hosts, const std::string& thumbprint, const Hosts& nodes,
                      std::function<void(Failure)> done) {
  look_up(&runs_.emplace_back(Run{hosts, nodes, thumbprint, std::move(done)}));
}

void NameCheck::look_up(Run* run) {
  run->lookup = std::make_unique<http::NameLookup>(
      loop_, *run->hosts.begin(), [this, run](const http::NameLookup::Found& found) {
        constexpr size_t kMaxAddresses = 16;
        Hosts addresses;
        for (const auto& address : found.addresses) addresses.insert(address.to_string());
        while (addresses.size() > kMaxAddresses) addresses.erase(std::prev(addresses.end()));
        if (addresses.empty()) return conclude(run);
        run->expected_answers = addresses.size();
        for (const std::string& address : addresses) fetch(run, address, false);
      });
}

void NameCheck::fetch(Run* run, const std::string& address, bool tls) {
  constexpr size_t kMaxBodyBytes = 256;
  const std::string& host = *run->hosts.begin();
  Result<http::ClientRequest> request = http::ClientRequest{
      .tls = tls,
      .host = host,
      .port = tls ? "443" : "80",
      .message = {"GET", path_of_check(), {{"Host", host}, {"Connection", "close"}}},
      .timeout = std::chrono::seconds(5),
      .via_host = address};
  if (Status permitted = check_destination(address); !permitted) request = permitted.error();
  client_->fetch(std::move(request), kMaxBodyBytes, [=, this](Result<http::ClientAnswer> response) {
    if (!tls && response && redirects_to_https(host, *response)) return fetch(run, address, true);
    run->answers.emplace(address, Answer{std::move(response), tls});
    if (run->answers.size() == run->expected_answers) conclude(run);
  });
}

void NameCheck::conclude(Run* run) {
  Failure failure = judge_answers(*run->hosts.begin(), std::exchange(run->answers, {}),
                                  run->thumbprint, run->nodes);
  run->hosts.erase(run->hosts.begin());
  if (!failure && !run->hosts.empty()) return look_up(run);
  run->done(std::move(failure));
  runs_.remove_if([&](const Run& one) { return &one == run; });
}

}  // namespace kubus::acme
