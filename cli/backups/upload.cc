#include "cli/backups/upload.h"

#include "cli/backups/names.h"
#include "cli/cluster/preflight.h"
#include "cli/history/child_process.h"
#include "cli/history/export.h"
#include "schemas/lib/schema/registry.h"

namespace kubus::cli {
namespace {

// Tells clusters of the same name apart by the uid of a namespace that can't be deleted.
Result<std::string> unique_cluster_name(Session& session) {
  auto system = session.get({&schema::builtin_kind("", "namespaces"), "", "kube-system"});
  if (!system) return system.error();
  return session.client().options().cluster.value() + "-" + std::string(system->uid().substr(0, 8));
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
    return Error(Code::kUnavailable, "rclone is not installed; run `apt-get install rclone`");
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
    return Error(s.error().code, "saved " + path + ", but older ones remain: " + s.error().message);
  return path;
}

}  // namespace kubus::cli
