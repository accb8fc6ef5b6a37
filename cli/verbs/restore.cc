#include <cstdio>

#include "agents/machine/state/config.h"
#include "agents/machine/state/control_plane.h"
#include "cli/history/arguments.h"
#include "cli/history/store_program.h"
#include "services/common/host/os/files.h"
#include "services/history/records/file/file.h"

namespace kubus::cli::verb_restore {
namespace {

void declare(Options* options) {
  options->text("to", "POINT",
                "Restore the state at this revision, time or age before the backup (default: the "
                "newest)");
  options->flag("replace", "Restore although the cluster has a state; it is set aside");
}

// The cluster in the directory, or the one that will be started there, must have the archive's
// name.
Status check_name(const Layout& layout, const archive::FileHeader& header) {
  auto config = read_config(layout);
  if (!config && config.error().code != Code::kNotFound) return config.error();
  if (config && config->name != header.cluster) {
    return Error(Code::kConflict, layout.dir + " belongs to cluster \"" + config->name +
                                      "\", the archive to \"" + header.cluster + "\"");
  }
  if (!config) {
    std::printf("start the cluster with `kubus up --name %s --state %s`\n", header.cluster.c_str(),
                layout.dir.c_str());
    if (header.settings.empty())
      std::printf("this archive has no settings: give `up` the options that the cluster had\n");
  }
  return {};
}

Status run(const Invocation& call) {
  if (call.words.size() != 1)
    return Error(Code::kBadRequest, "name one file, as in `kubus restore monday.kubus`");
  const std::string& file = call.words[0];
  Layout layout = layout_of(call.options.text("state"));
  auto reader = archive::FileReader::open(file);
  if (!reader) return reader.error();
  const archive::FileHeader& header = (*reader)->header();
  auto to = parse_point("--to", call.options.text("to"), header.time_ns);
  if (!to) return to.error();
  if (Status s = check_not_removed(layout); !s) return s;
  if (Status s = require_stopped(layout); !s) return s;
  if (Status s = check_name(layout, header); !s) return s;
  if (Status s = make_directories(layout.dir); !s) return s;
  if (!exists(layout.pki("secrets.keys"))) {
    std::fprintf(stderr,
                 "Warning: %s is missing. If the backup has Secrets, copy the cluster's pki/ there "
                 "before `kubus up`\n",
                 layout.pki("secrets.keys").c_str());
  }
  if (is_replicated(layout)) {
    if (Status s = write_file(PlaneFiles(layout).restored(), ""); !s) return s;
    std::printf(
        "after a restore, `kubus up` makes this machine the control plane's only member; "
        "the others stop and must join again\n");
  }
  std::vector<std::string> options{"--restore", file};
  if (to->revision != 0)
    options.insert(options.end(), {"--to-revision", std::to_string(to->revision)});
  if (to->time_ns != 0) options.insert(options.end(), {"--to-time", std::to_string(to->time_ns)});
  if (call.options.flag("replace")) options.emplace_back("--replace");
  return exec_store(layout, options);
}

}  // namespace

extern const Verb kVerb{
    .name = "restore",
    .group = VerbGroup::kCluster,
    .summary = "Restore a stopped cluster from a backup, entirely or up to a point in time",
    .usage = {"restore FILE [--to POINT] [--replace]"},
    .examples = {{"kubus restore monday.kubus --state /srv/other"},
                 {"kubus restore monday.kubus --to 2026-11-30T09:15:00Z --replace"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_restore
