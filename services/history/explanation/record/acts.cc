#include "services/history/explanation/record/acts.h"

#include <fmt/ranges.h>

#include "schemas/bus/audit_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/json_reading.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/history/explanation/record/changes.h"
#include "services/history/inquiry/people.h"
#include "services/history/inquiry/points.h"

namespace kubus::explanation {
namespace {

constexpr size_t kMaxActs = 16, kMaxActPages = 4;

Change as_act(Change change, const std::vector<std::string>& command) {
  change.act = true;
  change.fields = {{"command", {}, boost::json::value(fmt::format("{}", fmt::join(command, " ")))}};
  return change;
}

bool job_ended_before(const Object& job, int64_t time_ns) {
  boost::json::object status = object_in(json_of(job), "status");
  return std::ranges::any_of(array_in(status, "conditions"), [&](const auto& condition) {
    auto time = codec::parse_time(text_in(condition, "lastTransitionTime"));
    return text_in(condition, "status") == "True" && time && *time < time_ns / kSecond;
  });
}

// Returns the present Jobs, and the deleted ones that were created in that time, as Helm's hooks.
std::map<ObjectKey, Object> jobs_around(Reader& reader, const std::string& ns, int64_t from_ns,
                                        int64_t to_ns) {
  constexpr uint32_t kMaxListedJobs = 500;
  std::map<ObjectKey, Object> out;
  for (const Object& job :
       reader.list(schema::builtin_kind("batch", "jobs"), ns, "", kMaxListedJobs))
    out.emplace(job.key(), job);
  bus::LaneId lane{"batch", "jobs", ns, "", ""};
  auto start = inquiry::revision_of(reader, {0, from_ns}, lane);
  auto range = inquiry::history_range(reader, lane);
  if (!range) return out;
  Revision after = start ? std::max(*start, range->oldest) : range->oldest;
  for (size_t page = 0, deleted = 0; page < kMaxActPages; ++page) {
    inquiry::Events events = reader.events_after(lane, after);
    for (const kit::EventView& event : events) {
      Change change = change_of(event);
      if (change.time_ns > to_ns) return out;
      if (change.type == Change::Type::kCreated && !change.by_cluster &&
          !out.contains(change.object) && deleted++ < kMaxActs)
        out.emplace(change.object, last_version_of(reader, change.object));
    }
    if (events.empty()) break;
    after = events.back().revision();
  }
  return out;
}

std::vector<Change> jobs_between(Reader& reader, const std::string& ns, int64_t from_ns,
                                 int64_t to_ns) {
  std::vector<Change> out;
  for (const auto& [key, job] : jobs_around(reader, ns, from_ns, to_ns)) {
    if (!job || job_ended_before(job, from_ns) || out.size() == kMaxActs) continue;
    std::vector<Change> changes = changes_of(reader, key);
    auto created = std::ranges::find_if(changes, [&](const Change& change) {
      return change.type == Change::Type::kCreated && change.time_ns <= to_ns;
    });
    if (created == changes.end() || created->by_cluster) continue;
    std::vector<std::string> command;
    bool only_kubus = true;
    for (const auto& container : containers_of(job)) {
      only_kubus &= text_in(container, "image").starts_with("kubus.local/cli:");
      for (const char* field : {"command", "args"}) {
        for (const auto& word : array_in(container, field)) command.push_back(bare_text(word));
      }
    }
    // The history has all that Kubus' own CLI does, as in the hook of `kubus check`.
    if (!only_kubus) out.push_back(as_act(*created, command));
  }
  return out;
}

// The sequence of a record is about its time in microseconds.
Result<kit::Answer> accesses_after(Reader& reader, uint64_t sequence) {
  wire::RequestT request;
  wire::OperationT& operation =
      *request.operations.emplace_back(std::make_unique<wire::OperationT>());
  operation.verb = wire::Verb::Audit;
  operation.after = sequence;
  operation.force = true;
  return reader.call(std::move(request));
}

Change exec_of(const wire::AccessRecord& record) {
  const wire::Identity* who = record.impersonate() ? record.impersonate() : record.on_behalf_of();
  std::string_view actor = text_of(record.actor()), user = who ? text_of(who->user()) : "";
  Change out;
  out.object = {&schema::builtin_kind("", "pods"), string_of(record.namespace_()),
                string_of(record.name())};
  out.time_ns = record.time();
  out.author = inquiry::author_name(actor, user);
  out.by_person = inquiry::author_of(actor, user) == inquiry::Author::kPerson;
  return as_act(std::move(out), strings_of(record.connect()->command()));
}

std::vector<Change> execs_between(Reader& reader, const std::string& ns, int64_t from_ns,
                                  int64_t to_ns) {
  std::vector<Change> out;
  auto after = static_cast<uint64_t>(std::max<int64_t>(from_ns, 0) / 1000);
  for (size_t page = 0; page < kMaxActPages; ++page) {
    auto answer = accesses_after(reader, after);
    const auto* items = answer ? answer->outcome().items() : nullptr;
    if (items == nullptr || items->size() == 0) break;
    for (const auto* item : *items) {
      const auto* bytes = item->bytes();
      Buffer aligned = bytes ? Buffer(bytes->begin(), bytes->end()) : Buffer();
      flatbuffers::Verifier verifier(aligned.data(), aligned.size());
      if (!wire::VerifyAccessRecordBuffer(verifier)) return out;
      const wire::AccessRecord& record = *wire::GetAccessRecord(aligned.data());
      if (record.time() > to_ns) return out;
      after = record.sequence();
      if (record.connect() && text_of(record.subresource()) == "exec" &&
          text_of(record.namespace_()) == ns)
        out.push_back(exec_of(record));
      if (out.size() > kMaxActs) out.erase(out.begin());
    }
  }
  return out;
}

}  // namespace

std::vector<Change> acts_between(Reader& reader, const std::string& ns, int64_t from_ns,
                                 int64_t to_ns) {
  to_ns = std::min(to_ns, reader.now_ns());
  std::vector<Change> out = jobs_between(reader, ns, from_ns, to_ns);
  for (Change& exec : execs_between(reader, ns, from_ns, to_ns)) out.push_back(std::move(exec));
  std::ranges::stable_sort(out, std::greater<>(), &Change::time_ns);
  return out;
}

Suspect weigh_act(const Change& act, const Clues& clues, const std::string& known, bool at_once) {
  Suspect out{.change = act, .strength = Strength::kPlausible};
  out.change.evidence = "It had access to a peer of the Pods before they failed.";
  if (!at_once || clues.of_peer()) return out;
  for (const std::string& word : words_of(bare_text(*act.fields[0].after))) {
    if (mentions(known, word) || naming_of(clues.errors, word, "") == Naming::kNone) continue;
    out.strength = Strength::kFits;
    out.change.evidence = fmt::format(
        "The Pods worked until it used their backend. The error names \"{}\" of its command.",
        word);
  }
  return out;
}

bool sees_execs(Reader& reader) {
  auto answer = accesses_after(reader, UINT64_MAX);
  return answer && answer->outcome().created();
}

}  // namespace kubus::explanation
