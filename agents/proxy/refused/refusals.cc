#include "agents/proxy/refused/refusals.h"

#include <algorithm>
#include <utility>

#include "agents/proxy/refused/report.h"
#include "schemas/lib/object_meta.h"
#include "services/common/host/node/refusals/refused_rules.h"

namespace kubus::proxy {
namespace {

// An object that keeps changing takes no more than a fifth of the time.
constexpr bus::Duration kMinSearchPause = std::chrono::seconds(1);
constexpr int kPausePerSearchTime = 4;
constexpr bus::Duration kSearchInterval = std::chrono::seconds(refusals::kRefusalRepeatSeconds);

}  // namespace

Refusals::Refusals(bus::Ports ports, Dataplane& dataplane, Suspects suspects,
                   std::function<void()> changed)
    : ports_(ports),
      dataplane_(dataplane),
      suspects_(std::move(suspects)),
      changed_(std::move(changed)) {}

void Refusals::on_change(const std::string& key) {
  if (contains(key) && !std::exchange(outdated_, true) && !search_) search_in(pause_);
}

void Refusals::search_in(bus::Duration delay) {
  timer_ = ports_.clock.after(delay, [this] { search(); });
}

void Refusals::search() {
  if (search_ || !suspects_.all) return;
  timer_.reset();
  outdated_ = false;
  began_ = ports_.clock.now();
  // A conflict is blamed on the object that was refused before, or else was written last.
  std::vector<Object> objects = suspects_.all();
  std::ranges::stable_sort(objects, {}, [](const Object& o) { return o.revision().value(); });
  std::vector<std::string> keys;
  for (Object& object : objects) {
    keys.push_back(namespaced_name(object));
    searched_[keys.back()] = std::move(object);
  }
  std::ranges::stable_partition(keys, [this](const std::string& key) { return !contains(key); });
  search_.emplace(std::move(keys));
  try_next();
}

void Refusals::try_next() {
  while (search_->state() == Search::State::kRunning) {
    std::string commands = suspects_.trial(search_->trial());
    if (commands.empty()) {
      search_->record({});
      continue;
    }
    return dataplane_.check(std::move(commands), lifetime_.bind([this](const Status& result) {
      search_->record(result);
      try_next();
    }));
  }
  if (search_->state() == Search::State::kComplete) adopt_result();
  search_.reset();
  searched_.clear();
  pause_ = std::clamp(kPausePerSearchTime * (ports_.clock.now() - began_), kMinSearchPause,
                      kSearchInterval);
  if (!refused_.empty()) search_in(outdated_ ? pause_ : kSearchInterval);
}

void Refusals::adopt_result() {
  std::vector<std::string> changed;
  std::map<std::string, Object> before = std::exchange(refused_, {});
  for (const auto& [key, complaint] : search_->refused()) {
    const Object& object = refused_[key] = searched_.at(key);
    report_refusal(ports_.clock, *suspects_.client, suspects_.node,
                   {object.key(), std::string(object.uid())}, complaint);
    if (before.contains(key)) continue;
    ports_.log.error(object.kind().kind + " " + key + " is left out: " + complaint);
    changed.push_back(key);
  }
  for (const auto& [key, object] : before) {
    if (contains(key)) continue;
    withdraw_refusal(*suspects_.client, suspects_.node, {object.key(), std::string(object.uid())});
    changed.push_back(key);
  }
  for (const std::string& key : changed) suspects_.changed(key);
  if (!changed.empty()) changed_();
}

}  // namespace kubus::proxy
