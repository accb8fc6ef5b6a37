#include <signal.h>
#include <time.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>

#include "cli/cluster/bus_config.h"
#include "cli/cluster/certificates.h"
#include "cli/cluster/claims.h"
#include "cli/cluster/components.h"
#include "cli/cluster/files.h"
#include "cli/supervisor/background.h"
#include "cli/supervisor/supervisor.h"
#include "cli/verb.h"

namespace kubus::cli::verb_supervise {
namespace {

void declare(Options* options) {
  options
      ->number("report", "N", "File descriptor of a pipe that receives the result of the start", 0)
      .range(0, INT32_MAX);
}

// Writes the bus server's configuration and returns the components, both from the present files.
std::vector<ChildSpec> reload(const Layout& layout) {
  auto config = read_config(layout);
  Status written = config ? Status() : Status(config.error());
  if (config && !config->joined()) written = write_bus_config(*config, layout);
  if (!written) {
    std::fprintf(stderr, "configuration not reloaded: %s\n", written.error().message.c_str());
    return {};
  }
  return components_of(*config, layout);
}

std::string bus_certificates(const Layout& layout) {
  std::string out;
  for (const char* name : {"node.crt", "route.crt"}) {
    if (auto text = read_file(layout.pki(name))) out += *text;
  }
  return out;
}

// The gateway picks up a new certificate by itself; the bus servers read their files again after
// SIGHUP.
void renew(const Layout& layout) {
  std::string before = bus_certificates(layout);
  auto config = read_config(layout);
  if (config && config->joined()) return;  // only the control plane has the CA
  Status renewed =
      config ? renew_certificates(*config, layout, ::time(nullptr)) : Status(config.error());
  if (!renewed)
    std::fprintf(stderr, "certificates not renewed: %s\n", renewed.error().message.c_str());
  if (bus_certificates(layout) != before) ::kill(::getpid(), SIGHUP);
}

// Makes this process the supervisor of the directory.
Status enter(const Layout& layout) {
  if (Status s = take_lock(layout.lock()); !s) return s;
  adopt_claims();
  // Whoever reads it must not take the last words of the supervisor before for this one's.
  std::error_code ignored;
  std::filesystem::remove(layout.status(), ignored);
  return write_file(layout.pid(), std::to_string(::getpid()) + "\n");
}

Status run(const Invocation& call) {
  Layout layout = layout_of(call.options.text("state"));
  auto config = read_config(layout);
  Status entered = config ? enter(layout) : Status(config.error());
  int report = static_cast<int>(call.options.number("report"));
  report_start(report, entered);
  if (!entered) return entered;
  Supervisor supervisor({.log_directory = layout.logs(),
                         .own_log = report != 0 ? layout.logs() + "/supervisor.log" : "",
                         .status_file = layout.status(),
                         .reload = [layout] { return reload(layout); },
                         .daily = [layout] { renew(layout); }});
  return supervisor.run(components_of(*config, layout));
}

}  // namespace

extern const Verb kVerb{
    .name = "supervise",
    .group = VerbGroup::kHidden,
    .summary = "Run the processes of a prepared cluster; `kubus up` starts this",
    .usage = {"supervise --state DIR"},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_supervise
