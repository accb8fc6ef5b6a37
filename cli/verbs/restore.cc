#include <fcntl.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>

#include "agents/machine/backups/names.h"
#include "agents/machine/backups/volumes.h"
#include "agents/machine/state/config.h"
#include "agents/machine/state/control_plane.h"
#include "cli/command/session.h"
#include "cli/history/arguments.h"
#include "cli/history/store_program.h"
#include "services/common/host/os/child_process.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"
#include "services/common/host/system/distribution.h"
#include "services/history/records/file/file.h"

namespace kubus::cli::verb_restore {
namespace {

void declare(Options* options) {
  options->text("to", "POINT",
                "Restore the state at this revision, time or age before the backup (default: the "
                "newest)");
  options->flag(
      "replace",
      "Restore although the cluster has a state, or a claim has files; they are set aside");
  options->flag("volumes", "In the running cluster: restore the files of all claims");
  options->text("claim", "NAME", "In the running cluster: restore the files of this claim");
  options->text("namespace,n", "NAME", "With --claim: its namespace", "default");
  options->list("node", "OLD=NEW",
                "Move the claims of the node OLD to the node NEW; NEW alone: of all other nodes");
}

bool is_at_remote(const std::string& backup) {
  return !backup.starts_with('/') && !exists(backup) && check_destination(backup);
}

Result<RestoreOptions> claim_options(const Invocation& call) {
  const OptionValues& options = call.options;
  if (options.given("to"))
    return Error(Code::kBadRequest,
                 "files can be restored only as they were saved: leave out --to");
  if (options.given("claim") && options.text("claim").empty())
    return Error(Code::kBadRequest, "--claim needs a name");
  std::error_code ignored;
  const std::string& backup = call.words[0];
  RestoreOptions out{
      .backup = is_at_remote(backup) ? backup : std::filesystem::absolute(backup, ignored).string(),
      .ns = options.text("namespace"),
      .claim = options.text("claim"),
      .nodes = {},
      .replace = options.flag("replace"),
      .progress = [](const std::string& line, const std::string&) {
        std::printf("%s\n", line.c_str());
        std::fflush(stdout);
      }};
  for (const std::string& pair : options.list("node")) {
    size_t equals = pair.find('=');
    std::string from = equals == std::string::npos ? "" : pair.substr(0, equals);
    std::string to = pair.substr(equals + 1);
    if (equals == 0 || to.empty() || !out.nodes.emplace(from, to).second)
      return Error(Code::kBadRequest, "--node takes OLD=NEW, once for each old node");
  }
  return out;
}

Status restore_files(const Invocation& call) {
  auto options = claim_options(call);
  if (!options) return options.error();
  Layout layout = layout_of(call.options.text("state"));
  if (require_stopped(layout)) {
    return Error(Code::kUnavailable,
                 "files are restored in the running cluster. On new machines, first run `kubus "
                 "restore BACKUP` and `kubus up`, and join the nodes");
  }
  auto session = open_session(call);
  return session ? restore_claims(**session, *options) : session.error();
}

// Returns a path of the archive that stays valid for the program that replaces this one.
Result<std::string> download(const Layout& layout, const std::string& backup) {
  std::string rclone = find_program("rclone");
  if (rclone.empty())
    return Error(Code::kUnavailable, "rclone is not installed; " + how_to_install("rclone"));
  std::error_code ignored;
  std::filesystem::create_directories(layout.run(), ignored);
  std::string folder = layout.run() + "/restore-" + std::to_string(::getpid());
  auto directory = TemporaryDirectory::create(folder);
  if (!directory) return directory.error();
  std::string file = folder + "/archive";
  auto copied = output_of_program(
      {rclone, "--retries=1", "--ask-password=false", "--quiet", "copyto", backup, file});
  if (!copied) return Error(Code::kUnavailable, "rclone: " + copied.error().message);
  int fd = ::open(file.c_str(), O_RDONLY);
  if (fd < 0) return Error(Code::kNotFound, backup + " doesn't exist");
  return "/proc/self/fd/" + std::to_string(fd);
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
  // The file of a new machine is a copy, and that of a member may be from before an outage.
  if (!config || is_replicated(layout)) {
    std::printf(
        "certificates that were revoked after the restored point stay revoked only if\n"
        "pki/revoked.json is up to date; check with `kubus revoke --list`\n");
  }
  return {};
}

Status run(const Invocation& call) {
  if (call.words.size() != 1)
    return Error(Code::kBadRequest, "name one file, as in `kubus restore monday.kubus`");
  if (call.options.flag("volumes") && call.options.given("claim"))
    return Error(Code::kBadRequest, "give --volumes for all claims, or --claim for one");
  if (call.options.given("namespace") && !call.options.given("claim"))
    return Error(Code::kBadRequest, "--namespace needs --claim");
  if (call.options.flag("volumes") || call.options.given("claim")) return restore_files(call);
  if (call.options.given("node"))
    return Error(Code::kBadRequest, "--node needs --volumes or --claim");
  const std::string& backup = call.words[0];
  Layout layout = layout_of(call.options.text("state"));
  auto local = is_at_remote(backup) ? download(layout, backup) : backup;
  if (!local) return local.error();
  const std::string& file = *local;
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
  if (file != backup || exists(manifest_name(backup))) {
    std::printf(
        "once the nodes are Ready, restore the files of claims%s: kubus restore %s --volumes\n",
        file != backup ? ", if it has any" : "", backup.c_str());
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
    .summary = "Restore a stopped cluster from a backup, or claims' files in a running one",
    .usage = {"restore FILE [--to POINT] [--replace]",
              "restore FILE --volumes [--node OLD=NEW]… [--replace]",
              "restore FILE --claim NAME [-n NAMESPACE] [--node NEW] [--replace]"},
    .details =
        "FILE can also be REMOTE:PATH of rclone. The files of claims need a backup that was taken "
        "with `--volumes`, at its destination.",
    .examples = {{"kubus restore monday.kubus --state /srv/other"},
                 {"kubus restore monday.kubus --to 2026-11-30T09:15:00Z --replace"},
                 {"kubus restore offsite:kubus/default-5c1e07aa-20261130T091500Z.kubus --volumes "
                  "--node old=new"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_restore
