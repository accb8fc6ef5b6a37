#include <fmt/format.h>

#include <algorithm>
#include <boost/json/parse.hpp>

#include "agents/machine/backups/names.h"
#include "agents/machine/user_backups/rules.h"
#include "agents/machine/user_backups/worker.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/replaced.h"
#include "schemas/lib/base/strings.h"

namespace kubus::machine {
namespace {

using UserAction = backups::UserOrder::Action;

// No order reads anything that isn't in this list. `claim` "": all.
Result<std::vector<ReadableClaim>> readable_claims(const UserTask& task, const std::string& claim) {
  auto keys = known_backup_keys(task.session);
  if (!keys) return keys.error();
  auto claims = task.session.list_all(schema::builtin_kind("", "persistentvolumeclaims"),
                                      std::string(task.ns.name()), "", "");
  if (!claims) return claims.error();
  if (auto ns = same_namespace(task.session, task.ns.name(), task.ns.uid()); !ns) return ns.error();
  std::vector<ReadableClaim> out;
  for (const BackupDestination* destination : {&task.root, &task.own}) {
    auto manifests = manifests_at(*destination);
    if (!manifests) return manifests.error();
    for (const auto& [name, manifest] : *manifests) {
      const BackupKey* key = find_backup_key(*keys, manifest.key_id);
      for (const SavedClaim& saved : manifest.claims) {
        if (key != nullptr && (claim.empty() || saved.name == claim) &&
            belongs_to(saved, *key, task.ns, claims->items))
          out.push_back({name, destination, *key, saved});
      }
    }
  }
  return out;
}

// Calls `on_file` for the path itself, and then for the files in it. `path` starts at the root of
// the snapshot, which has one directory; the files' paths start in that directory.
Status list_saved(const UserTask& task, const ReadableClaim& from, const std::string& path,
                  bool recursive,
                  const std::function<void(std::string_view top, wire::SavedFileT)>& on_file) {
  constexpr size_t kMaxLineBytes = 64 << 10;  // a file with a longer path is left out
  std::string line;
  auto on_bytes = [&](std::string_view bytes) {
    for (char c : bytes) {
      if (line.size() < kMaxLineBytes) line += c;
      if (c != '\n') continue;
      boost::system::error_code ignored;
      const boost::json::value node = boost::json::parse(std::exchange(line, {}), ignored);
      std::string_view rest = trimmed(text_in(node, "path"), "/");
      const std::string_view top = take_until(&rest, '/');
      wire::SavedFileT file;
      file.path = rest;
      file.type = text_in(node, "type");
      file.bytes = number_in(node, "size");
      file.modified = text_in(node, "mtime");
      if (!top.empty()) on_file(top, std::move(file));
    }
  };
  return Repositories::read(
      task.session, *from.destination, from.saved.repository, from.key,
      {"ls", "--json", fmt::format("--recursive={}", recursive), from.saved.snapshot, path},
      on_bytes);
}

Status send_content(const UserTask& task, const ReadableClaim& from, const std::string& path,
                    int64_t size) {
  wire::BackupAnswerT piece;
  Status s = Repositories::read(task.session, *from.destination, from.saved.repository, from.key,
                                {"dump", from.saved.snapshot, path}, [&](std::string_view bytes) {
                                  size -= std::ssize(bytes);
                                  piece.data.assign(bytes.begin(), bytes.end());
                                  task.send(piece);
                                });
  if (!s || size == 0) return s;
  return Error(Code::kInternal, "the file doesn't have the size that the backup has recorded");
}

Status send_files(const UserTask& task, const ReadableClaim& from) {
  const backups::UserOrder& order = task.order;
  std::string path;
  Status s = list_saved(task, from, "/", false, [&](std::string_view top, const auto&) {
    path = fmt::format("/{}{}{}", top, order.path.empty() ? "" : "/", order.path);
  });
  if (!s) return s;
  std::optional<wire::SavedFileT> named;
  s = list_saved(task, from, path, order.action == UserAction::kAllFiles,
                 [&](std::string_view, wire::SavedFileT file) {
                   const bool is_listed = named || file.type != "dir";
                   if (!named) named = file;
                   wire::BackupAnswerT answer;
                   answer.file = std::make_unique<wire::SavedFileT>(std::move(file));
                   if (is_listed && order.action != UserAction::kFetch) task.send(answer);
                 });
  if (!s) return s;
  if (!named) {
    return Error(Code::kNotFound, fmt::format("{} has no {}; paths start at the root of the claim",
                                              from.backup, order.path));
  }
  if (order.action != UserAction::kFetch) return {};
  if (named->type == "file") return send_content(task, from, path, named->bytes);
  return Error(Code::kBadRequest, fmt::format("only a regular file can be fetched, but /{} is a {}",
                                              order.path, named->type));
}

}  // namespace

Result<ReadableClaim> find_readable(const UserTask& task, const std::string& claim) {
  auto all = readable_claims(task, claim);
  if (!all) return all.error();
  auto from = std::ranges::find(*all, task.order.backup, &ReadableClaim::backup);
  if (from != all->end()) return *from;
  return Error(Code::kNotFound, "pvc/" + claim + " has no such backup");
}

Status read_for_user(const UserTask& task) {
  if (task.order.action != UserAction::kList) {
    auto from = find_readable(task, task.order.claim);
    return from ? send_files(task, *from) : from.error();
  }
  auto all = readable_claims(task, task.order.claim);
  if (!all) return all.error();
  for (const ReadableClaim& one : *all) {
    wire::BackupAnswerT answer;
    answer.backup = std::make_unique<wire::ClaimBackupT>();
    answer.backup->name = one.backup;
    answer.backup->claim = one.saved.name;
    answer.backup->time = time_of_backup(one.backup).value_or(0);
    answer.backup->by_user = one.destination == &task.own;
    const std::string warning = backups::warning_of(one.saved.consistency);
    answer.backup->warning = trimmed(replaced(warning, "WARNING: ", ""), "; ");
    answer.backup->torn = one.saved.consistency.is_torn();
    task.send(answer);
  }
  return {};
}

}  // namespace kubus::machine
