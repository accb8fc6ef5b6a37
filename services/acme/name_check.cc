#include "services/acme/name_check.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "schemas/lib/base/special_addresses.h"
#include "services/common/kinds/acme/names.h"
#include "services/common/net/http/name_lookup.h"

namespace kubus::acme {

Status check_destination(const std::string& address) {
  auto parsed = ip::parse_address(address);  // fails for one with a scope, such as fe80::1%eth0
  std::string_view use = parsed ? ip::special_use_of(ip::unmapped(*parsed)) : ip::kLinkLocalUse;
  // /etc/hosts often gives a machine's own name a loopback address.
  if (use.empty() || use == ip::kLoopbackUse) return {};
  return Error(Code::kForbidden, std::string(use));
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
    if (answer && answer->status == 200 && answer->body == kCheckToken + ("." + thumbprint)) {
      reached = true;
    } else if (answer) {
      return {is_node ? fault::kPortClosed : fault::kWrongAddress,
              fmt::format("{}where another server answers on port 80 (status {}); {}", start,
                          answer->status, own)};
    } else if (answer.error().code == Code::kForbidden) {
      out = {fault::kWrongAddress, fmt::format("{}{}; {}", start, answer.error().message, own)};
    } else {
      out = {is_node ? fault::kPortClosed : fault::kUnreachable,
             fmt::format("{}whose port 80 is closed ({}){}", start, answer.error().message,
                         is_node ? "" : "; " + own)};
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
        addresses.empty() ? conclude(run) : fetch(run, addresses);
      });
}

void NameCheck::fetch(Run* run, const Hosts& addresses) {
  constexpr size_t kMaxBodyBytes = 256;
  http::RequestMessage message{"GET",
                               std::string(kChallengePath) + kCheckToken,
                               {{"Host", *run->hosts.begin()}, {"Connection", "close"}}};
  for (const std::string& address : addresses) {
    Result<http::ClientRequest> request =
        http::ClientRequest{false, address, "80", message, std::chrono::seconds(5)};
    if (Status permitted = check_destination(address); !permitted) request = permitted.error();
    client_->fetch(
        std::move(request), kMaxBodyBytes,
        [this, run, address, count = addresses.size()](Result<http::ClientAnswer> answer) {
          run->answers.emplace(address, std::move(answer));
          if (run->answers.size() == count) conclude(run);
        });
  }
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
