#include "agents/machine/backups/upload.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdio>

#include "agents/machine/backups/archive.h"
#include "agents/machine/backups/names.h"
#include "schemas/lib/schema/registry.h"
#include "services/common/host/os/addresses.h"
#include "services/common/host/os/child_process.h"
#include "services/common/host/os/programs.h"
#include "services/common/host/secrets/sha256.h"
#include "services/common/host/system/distribution.h"

namespace kubus::machine {
namespace {

// Differs from that of other clusters with the same name, and from that of a restored copy.
Result<std::string> unique_cluster_name(Session& session) {
  auto system = session.get({&schema::builtin_kind("", "namespaces"), "", "kube-system"});
  if (!system) return system.error();
  auto id =
      secrets::sha256(as_bytes(std::string(system->uid()) + host_name() + session.layout().dir));
  return fmt::format("{}-{:02x}", session.client().options().cluster.value(),
                     fmt::join(id.begin(), id.begin() + 4, ""));
}

struct Rclone {
  Session& session;
  std::string program, log;

  // Returns the lines that it prints.
  Result<std::vector<std::string>> run(std::vector<std::string> words) const {
    constexpr std::chrono::milliseconds kExitPoll{5};
    words.insert(words.begin(), {program, "--retries=1", "--ask-password=false"});
    auto process = ChildProcess::start(words, log);
    if (!process) return process.error();
    std::vector<std::string> lines;
    while (auto line = (*process)->line()) lines.push_back(*std::move(line));
    while ((*process)->runs()) {
      if (!session.run_for(kExitPoll)) return Error(Code::kTimeout, "interrupted");
    }
    if ((*process)->exit_code() == 0) return lines;
    return Error(Code::kUnavailable, "rclone: " + (*process)->last_error());
  }
};

Status delete_outdated(const Rclone& rclone, const std::string& destination,
                       const std::string& saved, int64_t keep) {
  auto files = rclone.run({"lsf", "--files-only", destination});
  if (!files) return files.error();
  for (const std::string& file : outdated_backups(*std::move(files), saved, keep)) {
    if (auto r = rclone.run({"deletefile", path_at(destination, file)}); !r) return r.error();
  }
  return {};
}

}  // namespace

Result<std::string> upload_backup(Session& session, const std::string& destination, int64_t keep) {
  if (Status s = check_destination(destination); !s) return s.error();
  bus::Ports ports = session.host().ports();
  std::string scratch = session.layout().run() + "/backup-" + ports.random.uuid();
  Rclone rclone{session, find_program("rclone"), scratch + "/rclone.log"};
  if (rclone.program.empty())
    return Error(Code::kUnavailable, "rclone is not installed; " + how_to_install("rclone"));
  auto cluster = unique_cluster_name(session);
  if (!cluster) return cluster.error();
  auto directory = TemporaryDirectory::create(scratch);
  if (!directory) return directory.error();

  std::string name = backup_name(*cluster, ports.clock.wall_seconds());
  std::string file = scratch + "/" + name, path = path_at(destination, name);
  if (auto r = fetch_archive(session, {.path = file, .with_secrets = true}); !r) return r.error();
  // --metadata keeps the file private where the destination has modes.
  if (auto r = rclone.run({"copyto", "--metadata", file, path + kIncomplete}); !r) return r.error();
  if (auto r = rclone.run({"moveto", path + kIncomplete, path}); !r) return r.error();
  if (Status s = delete_outdated(rclone, destination, name, keep); !s)
    std::fprintf(stderr, "Warning: older backups remain: %s\n", s.error().message.c_str());
  return path;
}

}  // namespace kubus::machine
