#include <cstdio>

#include "agents/machine/daemons/daemons.h"
#include "cli/command/verb.h"

namespace kubus::cli::verb_prepare_containers {
namespace {

// The Pod range has a /24 for each.
constexpr int kMaxNodes = 256;

void declare(Options* options) {
  options->text("volumes", "DIR", "Folder with the volume of each container").require();
  options->text("bus-host", "NAME", "Name by which the containers reach the bus").require();
  options->text("kubeconfig", "FILE", "Kubeconfig to write for the host").require();
  options->number("api-port", "PORT", "Port at which the host reaches the API")
      .range(1, UINT16_MAX)
      .require();
  options->number("nodes", "N", "Number of simulated nodes").range(1, kMaxNodes).require();
}

Status run(const Invocation& call) {
  const OptionValues& given = call.options;
  const machine::ContainerOptions options{
      .volumes = given.text("volumes"),
      .bus_host = given.text("bus-host"),
      .kubeconfig = given.text("kubeconfig"),
      .api_port = static_cast<uint16_t>(given.number("api-port")),
      .nodes = static_cast<int>(given.number("nodes"))};
  if (Status s = prepare_containers(layout_of(given.text("state")), options); !s) return s;
  std::printf("wrote the services' credentials, and a kubeconfig for https://127.0.0.1:%d\n",
              options.api_port);
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "prepare-containers",
    .group = VerbGroup::kHidden,
    .summary = "Write the files of each service's container; compose/compose.yaml runs this",
    .usage = {"prepare-containers --state DIR --volumes DIR --bus-host NAME --kubeconfig FILE "
              "--api-port PORT --nodes N"},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_prepare_containers
