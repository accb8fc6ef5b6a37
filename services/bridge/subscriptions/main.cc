#include "bus/host/candidate.h"
#include "schemas/lib/base/range_list.h"
#include "schemas/lib/base/strings.h"
#include "services/bridge/http/guarded_client.h"
#include "services/bridge/http/mail_client.h"
#include "services/bridge/majority/alarm.h"
#include "services/bridge/subscriptions/subscriptions.h"
#include "services/common/host/node/latest_write.h"
#include "services/common/host/os/files.h"

namespace kubus::bridge {
namespace {

// Returns nullopt unless a member's supervisor has set the variables. Earlier releases set none.
std::optional<MajorityAlarmOptions> alarm_options(const bus::HostProgram& program,
                                                  bus::Ports ports) {
  const char *file = std::getenv("KUBUS_ALARM_FILE"), *addresses = std::getenv("KUBUS_MEMBERS");
  if (file == nullptr || addresses == nullptr) return std::nullopt;
  MajorityAlarmOptions out;
  out.member = program.values().text("member");
  out.source = program.values().text("source");
  for (const std::string& text : split(addresses, ',')) {
    if (auto address = ip::parse_address(text)) out.machines.push_back(*address);
  }
  out.saved = read_or_empty(file);
  out.save = [path = std::string(file),
              writes = agents::LatestWrite(ports, "alarm")](const std::string& text) mutable {
    writes.run([path, text] { return write_file(path, text); });
  };
  return out;
}

}  // namespace
}  // namespace kubus::bridge

int main(int argc, char** argv) {
  using namespace kubus;
  bus::HostProgram program("kubus-subscriptions", "Runs the cluster's Subscriptions");
  program.options.text("allow-addresses", "RANGES",
                       "Loopback, link-local and machines' addresses that targets may have: "
                       "FIRST-LAST or a CIDR; several are separated by commas");
  program.options.text("machines", "FILE", "Ignored; supervisors of 0.2.0 pass it");
  program.options.text("dashboard", "URL", "The dashboard to which messages link, up to /ui/");
  program.options.text("source", "URI", "The source of CloudEvents (default: /kubus/CLUSTER)");
  bus::declare_member_option(&program);
  if (auto end = program.parse(argc, argv)) return *end;
  std::string text = program.values().text("allow-addresses");
  auto allowed = text.empty() ? std::vector<ip::Range>() : ip::parse_range_list(text);
  if (!allowed) {
    return program.fail(
        Error(Code::kBadRequest, "--allow-addresses takes FIRST-LAST or a CIDR, not " + text), 2);
  }
  const bus::Credentials& credentials = program.credentials();
  bus::Host host(program.host_options());
  kit::Client client(host.ports(), {.cluster = ClusterName(credentials.cluster),
                                    .actor = Actor(credentials.actor)});
  bridge::ClusterNetwork network(host.ports(), client, *std::move(allowed),
                                 !program.values().text("member").empty());
  // The supervisor passes these variables on only with `kubus up --subscription-proxy on`.
  const auto proxies = http::Proxies::from_environment();
  bridge::SubscriptionsOptions options;
  options.source = program.values().text("source");
  auto target_for = [&](bridge::TargetContext context, const boost::json::value& target,
                        const bridge::SecretData& secret) {
    context.http = [&, ns = context.ns](const std::string& ca_pem) {
      return bridge::make_guarded_client(host.loop(), network.network(), ca_pem, proxies, ns);
    };
    context.mail = [&, ns = context.ns](bridge::MailAccount account) {
      return bridge::make_mail_client(host.loop(), host.ports(), network.network(),
                                      std::move(account), proxies, ns);
    };
    context.dashboard = program.values().text("dashboard");
    return bridge::make_target(std::move(context), target, secret);
  };
  // An incomplete Network refuses each delivery, such as the sample of the first Subscription.
  std::optional<bridge::Subscriptions> subscriptions;
  network.on_complete([&] {
    subscriptions.emplace(host.ports(), client, bus::as_candidate(program, options), target_for);
  });
  std::optional<bridge::MajorityAlarm> alarm;
  if (auto given = bridge::alarm_options(program, host.ports()))
    alarm.emplace(host.ports(), client, network, target_for, *std::move(given));
  return host.run();
}
