#include <sys/utsname.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>

#include "agents/machine/interface/local_cluster.h"
#include "cli/history/arguments.h"
#include "cli/history/export.h"
#include "cli/history/redaction.h"
#include "cli/output/redacted_text.h"
#include "schemas/lib/options/program.h"
#include "services/common/host/os/child_process.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"

namespace kubus::cli::verb_support_bundle {
namespace {

namespace fs = std::filesystem;

constexpr const char* kFolder = "kubus-support";
constexpr uint64_t kRevisions = 20'000;

std::vector<fs::path> files_in(const fs::path& directory) {
  std::vector<fs::path> out;
  std::error_code ignored;
  for (const auto& entry : fs::directory_iterator(directory, ignored)) {
    if (entry.is_regular_file(ignored)) out.push_back(entry.path());
  }
  return out;
}

std::vector<std::string> passwords_in(const Layout& layout) {
  std::vector<std::string> out;
  for (const fs::path& file : files_in(fs::path(layout.credentials("admin")).parent_path())) {
    if (auto credentials = bus::read_credentials(file)) out.push_back(credentials->password);
  }
  return out;
}

std::string versions() {
  utsname system{};
  ::uname(&system);
  auto release = read_file("/etc/os-release");
  return std::string("Kubus ") + version() + "\nLinux " + system.release + " " + system.machine +
         "\n" + (release ? *release : "");
}

Status add_texts(const Layout& layout, const ClusterConfig& config, const fs::path& to) {
  std::vector<std::string> passwords = passwords_in(layout);
  auto add = [&](const fs::path& name, std::string text) {
    return write_file(to / name, redacted_text(std::move(text), passwords));
  };
  if (Status s = add("doctor.txt", examine(layout, config).text); !s) return s;
  if (Status s = add("versions.txt", versions()); !s) return s;
  std::vector<fs::path> files = files_in(layout.logs());
  files.insert(files.end(), {layout.config(), layout.status()});
  for (const fs::path& file : files) {
    auto text = read_file(file);
    if (Status s = add(file.filename(), text ? *std::move(text) : text.error().message); !s)
      return s;
  }
  return {};
}

Status add_history(const Invocation& call, const fs::path& to) {
  auto session = open_session(call);
  if (!session) return session.error();
  auto range = history_range(**session, {});
  if (!range) return range.error();
  (*session)->ask_for_kinds();  // no kind of the range may be missing
  ExportOptions options{.path = to / "history.kubus",
                        .masked = redacted_paths((*session)->kinds())};
  if (range->newest.value() - range->oldest.value() > kRevisions)
    options.from = Revision(range->newest.value() - kRevisions);
  auto fetched = fetch_archive(**session, options);
  return fetched ? Status() : fetched.error();
}

Status pack(const fs::path& scratch, const fs::path& file) {
  fs::path archive = scratch / "archive";
  if (Status s = write_file(archive, "", kSecretMode); !s) return s;
  auto tar = run_program({"tar", "-czf", archive, "-C", scratch, kFolder});
  if (!tar) return tar.error();
  if (!tar->succeeded()) return Error(Code::kInternal, tar->output);
  std::error_code code;
  fs::rename(archive, file, code);
  return code ? Error(Code::kInternal, file.string() + ": " + code.message()) : Status();
}

Status run(const Invocation& call) {
  if (call.words.size() != 1 || call.words[0].empty())
    return Error(Code::kBadRequest, "name one file, as in `kubus support-bundle incident.tar.gz`");
  Layout layout = layout_of(call.options.text("state"));
  auto config = read_config(layout);
  if (!config) return config.error();
  fs::path file = fs::absolute(call.words[0]);
  fs::path scratch = file.string() + "." + std::to_string(::getpid());
  auto directory = TemporaryDirectory::create(scratch);
  if (!directory) return directory.error();
  if (Status s = make_directories(scratch / kFolder); !s) return s;
  if (Status s = add_texts(layout, *config, scratch / kFolder); !s) return s;
  // A cluster that doesn't answer needs the rest all the more.
  if (Status s = add_history(call, scratch / kFolder); !s)
    std::fprintf(stderr, "Warning: the bundle has no objects: %s\n", s.error().message.c_str());
  if (Status s = pack(scratch, file); !s) return s;
  std::printf("wrote %s; names, addresses, annotations and commands of containers are not masked\n",
              file.c_str());
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "support-bundle",
    .group = VerbGroup::kCluster,
    .summary = "Collect logs, settings and recent history in a file, without credentials",
    .usage = {"support-bundle FILE"},
    .details =
        "The file is a compressed tar file with the report of `kubus doctor`, the settings "
        "and logs of this machine's components and, if the control plane runs here, all objects "
        "and the last 20,000 changes, masked as by `kubus export --redact`.",
    .examples =
        {{"kubus support-bundle incident.tar.gz"},
         {"tar -xf incident.tar.gz && kubus get pods -A --file kubus-support/history.kubus"}},
    .run = run,
};

}  // namespace kubus::cli::verb_support_bundle
