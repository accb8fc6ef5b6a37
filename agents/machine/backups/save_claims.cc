#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <tuple>

#include "agents/machine/backups/images.h"
#include "agents/machine/backups/node_job.h"
#include "agents/machine/backups/report.h"
#include "agents/machine/backups/volumes.h"
#include "schemas/lib/base/duration.h"
#include "services/common/net/bytestream/client.h"
#include "services/history/inquiry/object_reads.h"

namespace kubus::machine {
namespace {

class ClaimSaver {
 public:
  ClaimSaver(Session& session, const BackupDestination& destination, const BackupKey& key,
             Repositories& repositories, const SaveOptions& options)
      : session_(session),
        destination_(destination),
        key_(key),
        repositories_(repositories),
        options_(options),
        dialer_(session.host().loop(), session.host().ports()) {}

  void save(const ClaimGroup& group, BackupManifest* manifest) {
    std::vector<SavedClaim> entries;
    for (const LocalClaim& local : group.claims) {
      std::string first = options_.folder + "/" +
                          key_.repository_name(local.claim, unproven_node(local, group.node));
      entries.push_back({std::string(local.claim.ns()), std::string(local.claim.name()), group.node,
                         repositories_.successor(first, options_.damaged)});
    }
    std::vector<std::string> summaries(entries.size());
    std::string output;
    Status held = hold_and_save(group, &entries, &summaries, &output);
    if (session_.interrupted()) return;
    for (size_t i = 0; i < entries.size(); ++i) {
      SavedClaim& entry = entries[i];
      if (!held && entry.error.empty()) entry.error = held.error().message;
      if (!entry.error.empty()) entry.snapshot.clear();
      report(entry, summaries[i], i + 1 == entries.size() ? output : "");
      // A user's backup opens no Problem, and ends one only once it is kept.
      if (entry.error.empty() && options_.ns.empty())
        report_consistency(session_.layout(), group.claims[i].claim, entry.consistency);
      manifest->claims.push_back(std::move(entry));
    }
  }

  // After a stall, the next application is frozen only if the destination answers: a node can
  // cause one too.
  Status check_destination() {
    if (!std::exchange(stalled_, false)) return {};
    auto answers = destination_.files();
    return answers ? Status() : answers.error();
  }

  void report(const SavedClaim& entry, const std::string& summary = "",
              const std::string& output = "") const {
    std::string result = !entry.error.empty()      ? "FAILED: " + entry.error
                         : !entry.left_out.empty() ? "left out: " + entry.left_out
                                                   : "saved from " + entry.node + ": " + summary;
    options_.progress(entry.title() + ": " + result, output);
  }

 private:
  // Returns the errors that concern all claims of the group.
  Status hold_and_save(const ClaimGroup& group, std::vector<SavedClaim>* entries,
                       std::vector<std::string>* summaries, std::string* output) {
    if (auto known = unreachable_.find(group.node); known != unreachable_.end())
      return known->second;
    backups::Job job{
        .ns = entries->front().ns, .claims = {}, .limit_seconds = options_.timeout.count()};
    for (const SavedClaim& entry : *entries) {
      if (Status s = repositories_.prepare(entry.repository, key_); !s) return s;
      job.claims.push_back(entry.name);
    }
    NodeJob hold(session_, dialer_, group.node);
    // The node limits the commands itself, but its runtime waits two more minutes for their
    // children.
    constexpr std::chrono::minutes kTimeToStopCommands{3};
    auto run_commands = [&](const auto& step) {
      hold.set_deadline(
          options_.timeout + kTimeToStopCommands,
          fmt::format("the node {} hasn't ended the commands of its Pods in time", group.node));
      Status s = step();
      hold.clear_deadline();
      if (!s && !hold.responds()) unreachable_.emplace(group.node, s.error());
      return s;
    };
    Status result = run_commands([&] { return hold.hold(job); });
    for (size_t i = 0; result && i < entries->size() && !session_.interrupted(); ++i) {
      // The application may be frozen, and each further claim would wait as long.
      if (stalled_)
        (*entries)[i].error = stalled_destination().message;
      else
        (*summaries)[i] = save_files(group.claims[i], &(*entries)[i]);
    }
    if (result) result = run_commands([&] { return hold.release(); });
    *output = hold.reply().output;
    return result;
  }

  // Returns the summary.
  std::string save_files(const LocalClaim& local, SavedClaim* entry) {
    backups::Job job = job_for(backups::Job::Action::kSave, local);
    job.password = key_.password(entry->repository);
    job.tag = options_.tag;
    NodeJob files(session_, dialer_, entry->node);
    files.limit_bytes(options_.room);
    files.set_deadline(options_.timeout,
                       fmt::format("its files weren't saved within {}; --claim-timeout allows more",
                                   duration_text(options_.timeout)));
    if (Status s = files.transfer(job, destination_, entry->repository); !s) {
      entry->error = s.error().message.empty() ? "the node gave no reason" : s.error().message;
    } else if (files.reply().snapshot.empty()) {
      entry->error = "restic has named no snapshot";
    }
    stalled_ = files.has_stalled();
    entry->snapshot = files.reply().snapshot;
    entry->consistency = files.reply().consistency;
    return files.reply().summary + backups::warning_of(entry->consistency);
  }

  Session& session_;
  const BackupDestination& destination_;
  const BackupKey& key_;
  Repositories& repositories_;
  const SaveOptions& options_;
  stream::StreamClient dialer_;
  std::map<std::string, Error> unreachable_;  // by node: each attempt would wait again
  bool stalled_ = false;
};

void narrow_plan(const std::string& claim, BackupPlan* plan) {
  std::erase_if(plan->others, [&](const SavedClaim& other) { return other.name != claim; });
  std::erase_if(plan->groups, [&](const ClaimGroup& group) {
    return std::ranges::none_of(group.claims,
                                [&](const LocalClaim& one) { return one.claim.name() == claim; });
  });
}

}  // namespace

Result<ClusterStorage> read_storage(Session& session, const std::string& ns, Revision at) {
  ClusterStorage out;
  std::vector<Object> volumes, nodes;
  for (auto [resource, list] : {std::pair("persistentvolumeclaims", &out.claims),
                                {"persistentvolumes", &volumes},
                                {"nodes", &nodes},
                                {"pods", &out.pods}}) {
    const schema::KindInfo& kind = schema::builtin_kind("", resource);
    auto all = inquiry::read_objects(session, {&kind, kind.namespaced ? ns : "", {}}, "", "", at);
    if (!all) return all.error();
    *list = *std::move(all);
  }
  for (const Object& volume : volumes) out.volumes.emplace(volume.name(), volume);
  for (const Object& node : nodes) out.nodes.emplace(node.name(), node);
  return out;
}

Result<BackupManifest> save_claims(Session& session, const BackupDestination& destination,
                                   const BackupKey& key, Repositories& repositories,
                                   const SaveOptions& options) {
  auto storage = read_storage(session, options.ns, options.at);
  if (!storage) return storage.error();
  // After the claims, so that none gets the uid of an earlier namespace.
  auto namespaces = inquiry::read_objects(
      session, {&schema::builtin_kind("", "namespaces"), "", {}}, "", "", options.at);
  if (!namespaces) return namespaces.error();
  BackupPlan plan = plan_backup(*storage);
  if (!options.claim.empty()) narrow_plan(options.claim, &plan);
  BackupManifest out{key.id(), std::move(plan.others)};
  ClaimSaver saver(session, destination, key, repositories, options);
  for (const SavedClaim& entry : out.claims) saver.report(entry);
  for (const ClaimGroup& group : plan.groups) {
    saver.save(group, &out);
    if (session.interrupted()) return Error(Code::kTimeout, "interrupted");
    if (Status s = saver.check_destination(); !s) return s.error();
  }
  for (SavedClaim& entry : out.claims) {
    auto ns = std::ranges::find(*namespaces, entry.ns, &Object::name);
    if (ns != namespaces->end()) entry.ns_uid = ns->uid();
  }
  if (!options.ns.empty()) return out;
  if (Status s = save_images(session, destination, key, repositories, options, &out); !s)
    return s.error();
  std::ranges::sort(out.claims, {}, [](const SavedClaim& c) { return std::tie(c.ns, c.name); });
  return out;
}

}  // namespace kubus::machine
