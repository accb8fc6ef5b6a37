#include <filesystem>

#include "bus/host/candidate.h"
#include "bus/kit/standby.h"
#include "bus/nats/nats_bus.h"
#include "bus/nats/queue_config.h"
#include "services/cloud/cloud.h"
#include "services/common/host/node/kept_file.h"

namespace {

using namespace kubus;

void declare(Options* options) {
  options->text("load-balancer-range", "RANGES",
                "Addresses for load balancers that the nodes announce in their network: "
                "FIRST-LAST or a CIDR; several are separated by commas");
  options->flag("load-balancer-on-nodes",
                "Without a range, give load balancers the nodes' addresses");
  options->text("provider", "NAME", "Name of an outside provider on the bus");
  options->flag("cloud-controller", "That provider is a vendor's cloud controller instead");
  options->text("node", "NAME", "Name of the control plane's node");
  options->text("queues", "DIR", "Directory of the server of Queues");
  options->text("queues-credentials", "FILE", "Credentials of that server's administrator");
  options->text("queues-address", "ADDRESS", "Where that server listens");
  options->number("queues-port", "PORT", "The same").range(0, UINT16_MAX);
  options->text("queues-problem", "TEXT", "Why that server can't run");
}

cloud::QueueOptions queue_options(const OptionValues& given, const bus::Credentials& credentials,
                                  bus::Bus* server) {
  std::string dir = given.text("queues");
  return {
      .server = server,
      .password = credentials.password,
      .address = {given.text("queues-address"), static_cast<uint16_t>(given.number("queues-port"))},
      .problem = given.text("queues-problem"),
      .write_accounts =
          [dir](const std::string& text) {
            return agents::replace_file(dir + "/" + bus::kQueueAccountsFile, text);
          },
      .remove_files =
          [dir](const std::string& account) {
            std::error_code ignored;
            std::filesystem::remove_all(bus::queue_files(dir, account), ignored);
          }};
}

}  // namespace

int main(int argc, char** argv) {
  bus::HostProgram program(
      "kubus-cloud",
      "Connects the cluster with load balancers, a cloud provider, NFS servers and queues");
  declare(&program.options);
  bus::declare_member_option(&program);
  if (auto end = program.parse(argc, argv)) return *end;
  const OptionValues& given = program.values();
  std::string text = given.text("load-balancer-range");
  auto ranges = text.empty() ? std::vector<ip::Range>() : ip::parse_range_list(text);
  if (!ranges)
    return program.fail(Error(Code::kBadRequest,
                              "--load-balancer-range takes FIRST-LAST or a "
                              "CIDR, not \"" +
                                  text + "\""),
                        2);
  const bus::Credentials& credentials = program.credentials();
  bus::Host host(program.host_options());
  cloud::Options options{
      .client = {.cluster = ClusterName(credentials.cluster), .actor = Actor(credentials.actor)},
      .ranges = *std::move(ranges),
      .provider = given.text("provider"),
      .node = given.text("node"),
      .on_nodes = given.flag("load-balancer-on-nodes"),
      .cloud_controller = given.flag("cloud-controller")};
  std::unique_ptr<bus::NatsBus> queues;
  if (std::string file = given.text("queues-credentials"); !file.empty()) {
    auto admin = bus::read_credentials(file);
    if (!admin) return program.fail(admin.error(), 2);
    queues = host.connect(*admin);
    options.queues = queue_options(given, *admin, queues.get());
  }
  kit::RenewedStandby<cloud::Cloud, cloud::Options> cloud(
      host.ports(), bus::as_candidate(program, std::move(options)));
  return host.run();
}
