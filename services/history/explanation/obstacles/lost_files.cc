#include "services/history/explanation/obstacles/lost_files.h"

#include <fmt/format.h>

#include <algorithm>

#include "services/common/kinds/storage/storage.h"
#include "services/history/inquiry/claim_standbys.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/inquiry/only_copies.h"

namespace kubus::explanation {
namespace {

// Unlike Reader::get(), it records no missing right, because these reads hide no change.
Result<std::vector<Object>> read_quietly(Reader& reader, const char* resource, std::string_view ns,
                                         const std::string& name) {
  return inquiry::read_objects(reader,
                               {&schema::builtin_kind("", resource), std::string(ns), {name}}, "",
                               "", reader.options().at);
}

bool is_removed_node(Reader& reader, const std::string& name) {
  auto node = read_quietly(reader, "nodes", "", name);
  return !node && node.error().code == Code::kNotFound;
}

// Returns the node that the volume seems to name; only_copies_on() decides.
std::string node_named_by(const Object& volume) {
  const boost::json::value whole = json_of(volume);
  boost::system::error_code ignored;
  const boost::json::value* first = whole.find_pointer(
      "/spec/nodeAffinity/required/nodeSelectorTerms/0/matchExpressions/0/values/0", ignored);
  return std::string(
      volume.label(storage::kHostname).value_or(first ? first->as_string().c_str() : ""));
}

void describe_copies(Reader& reader, const std::string& node,
                     const std::vector<inquiry::OnlyCopy>& copies, Explanation* out) {
  out->only_copies.clear();
  for (const inquiry::OnlyCopy& copy : copies) {
    if (!copy.standby.empty()) continue;
    out->only_copies.push_back(
        fmt::format("{} is on {}. {}.", name_in(copy.claim, out->subject.ns), node, copy.sentence));
  }
  if (copies.empty() || !is_removed_node(reader, node)) return;
  out->way_back = {};
  out->way_back.advice =
      std::ranges::any_of(copies, [](const auto& c) { return c.hidden || !c.backup.empty(); })
          ? fmt::format("run `kubus restore --lost {}` on the machine that takes the backups", node)
          : fmt::format(
                "join {0} again with its disk, or run `kubus restore BACKUP --lost {0}`. To "
                "start empty, delete the claim and its Pod",
                node);
}

}  // namespace

void note_only_copies(Reader& reader, const std::string& node, Explanation* out) {
  auto copies = inquiry::only_copies_on(reader, node, reader.options().at);
  if (copies) return describe_copies(reader, node, *copies, out);
  reader.fail(copies.error());
  if (copies.error().code == Code::kForbidden && out->subject.ns.empty())
    out->only_copies = {"You may not read which claims are on " + node + "."};
}

bool blame_lost_files(Reader& reader, const Object& pod_or_claim, Explanation* out) {
  std::vector<storage::PodClaim> used{{"", std::string(pod_or_claim.name())}};
  bool is_pod = pod_or_claim.kind().builtin_resource() == "pods";
  if (is_pod) used = storage::claims_of(pod_or_claim);
  out->only_copies.clear();
  for (const storage::PodClaim& one : used) {
    auto claim = read_quietly(reader, "persistentvolumeclaims", pod_or_claim.ns(), one.name);
    if (!claim || !storage::is_bound(claim->front())) continue;
    auto volume = read_quietly(reader, "persistentvolumes", "", storage::volume_of(claim->front()));
    if (!volume && volume.error().code == Code::kForbidden && is_pod) {
      const auto pairs = inquiry::read_claim_standbys(reader.source(), claim->front().key().ns);
      if (pairs && inquiry::find_standby_copy(*pairs, claim->front().key())) continue;
      out->only_copies.push_back(
          fmt::format("You may not read where {} is, or whether it has a backup.",
                      name_in(claim->front().key(), out->subject.ns)));
    }
    std::string node = volume ? node_named_by(volume->front()) : "";
    if (node.empty() || !is_removed_node(reader, node)) continue;
    auto copies = inquiry::only_copies_on(reader, node, reader.options().at);
    if (!copies) continue;
    std::erase_if(*copies, [&](const inquiry::OnlyCopy& copy) {
      return copy.claim.ns != pod_or_claim.ns() ||
             std::ranges::count(used, copy.claim.name, &storage::PodClaim::name) == 0;
    });
    if (copies->empty()) continue;
    describe_copies(reader, node, *copies, out);
    out->fault = Fault::kMachine;
    out->evidence = fmt::format("The files are on {}, which is no longer in the cluster.", node);
    return true;
  }
  return false;
}

}  // namespace kubus::explanation
