#include "services/bridge/sinks/incident_memory.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <boost/json/array.hpp>
#include <functional>
#include <span>
#include <utility>
#include <vector>

#include "schemas/lib/base/bytes.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"

namespace kubus::bridge {
namespace {

namespace json = boost::json;

template <class T>
using Field = std::pair<const char*, T Incident::*>;

constexpr auto kNumbers = std::to_array<Field<int64_t>>({{"since", &Incident::since},
                                                         {"began", &Incident::began},
                                                         {"ended", &Incident::ended},
                                                         {"first", &Incident::first},
                                                         {"crashed", &Incident::crashed},
                                                         {"reportedAt", &Incident::reported_at},
                                                         {"revision", &Incident::revision},
                                                         {"recovery", &Incident::recovery},
                                                         {"streak", &Incident::streak},
                                                         {"failures", &Incident::failures},
                                                         {"crashes", &Incident::crashes},
                                                         {"alarms", &Incident::alarms}});
constexpr auto kFlags = std::to_array<Field<bool>>({{"critical", &Incident::is_critical},
                                                    {"relapse", &Incident::is_relapse},
                                                    {"echo", &Incident::is_echo}});
constexpr std::array<std::string_view, 4> kPhases{"Ended", "Expected", "Recovering", "Failing"},
    kReported{"Well", "Flapping", "Warning", "Critical"},
    kPending{"Nothing", "Summary", "SecondCrash", "Past"},
    kRoles{"Machine", "Workload", "Symptom", "Other"};

template <class Enum>
Enum named(const std::array<std::string_view, 4>& names, std::string_view name) {
  const auto* found = std::ranges::find(names, name);
  return static_cast<Enum>(found == names.end() ? 0 : found - names.begin());
}

json::object json_of(const std::string& subject, const Remembered& one) {
  const Incident& it = one.incident;
  json::object out{{"subject", subject},
                   {"group", one.group},
                   {"role", kRoles.at(std::to_underlying(one.role))},
                   {"phase", kPhases.at(std::to_underlying(it.phase))},
                   {"reason", it.reason},
                   {"reported", kReported.at(std::to_underlying(it.reported))},
                   {"reportedReason", it.reported_reason},
                   {"pending", kPending.at(std::to_underlying(it.pending))}};
  for (const auto& [name, member] : kNumbers) out[name] = it.*member;
  for (const auto& [name, member] : kFlags) out[name] = it.*member;
  return out;
}

Remembered remembered_in(const json::value& saved, int64_t now) {
  Remembered out{.role = named<Remembered::Role>(kRoles, text_in(saved, "role")),
                 .group = string_in(saved, "group")};
  Incident& it = out.incident;
  it.phase = named<Phase>(kPhases, text_in(saved, "phase"));
  it.reason = text_in(saved, "reason");
  it.reported = named<Incident::Reported>(kReported, text_in(saved, "reported"));
  it.reported_reason = text_in(saved, "reportedReason");
  it.pending = named<Incident::Pending>(kPending, text_in(saved, "pending"));
  for (const auto& [name, member] : kNumbers) it.*member = number_in(saved, name);
  for (const auto& [name, member] : kFlags) it.*member = flag_in(saved, name);
  it.limit_times(now);
  return out;
}

}  // namespace

std::string digest_of(std::string_view salt, std::string_view name) {
  constexpr size_t kBytes = 16;
  const std::string text = fmt::format("{} {}", salt, name);
  std::array<uint8_t, SHA256_DIGEST_LENGTH> digest{};
  SHA256(as_bytes(text).data(), text.size(), digest.data());
  return fmt::format("{:02x}", fmt::join(std::span(digest).first(kBytes), ""));
}

json::object json_of(const IncidentMemory& memory) {
  constexpr size_t kMaxSubjects = 200;
  std::vector<const std::pair<const std::string, Remembered>*> all;
  all.reserve(memory.subjects.size());
  for (const auto& entry : memory.subjects) all.push_back(&entry);
  if (all.size() > kMaxSubjects) {
    std::ranges::sort(all, std::greater(), [](const auto* entry) {
      const Incident& it = entry->second.incident;
      return std::pair(it.reported != Incident::Reported::kWell || it.next(), it.revision);
    });
    all.resize(kMaxSubjects);
  }
  json::array incidents;
  for (const auto* entry : all) incidents.push_back(json_of(entry->first, entry->second));
  return {{"forwarded", memory.forwarded.value()}, {"incidents", std::move(incidents)}};
}

IncidentMemory memory_in(const json::object& saved, int64_t now) {
  IncidentMemory out{.forwarded = Revision(static_cast<uint64_t>(number_in(saved, "forwarded")))};
  for (const json::value& one : array_in(saved, "incidents"))
    out.subjects.emplace(text_in(one, "subject"), remembered_in(one, now));
  return out;
}

}  // namespace kubus::bridge
