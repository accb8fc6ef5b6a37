// The present state in the informers, for the diagnosis. Records what the diagnosis of each subject
// reads, and reports the subjects that a change concerns. Neither a change nor a diagnosis reads
// the other objects of a namespace, except to build an index once. Loop thread only.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "services/controllers/controller.h"
#include "services/controllers/index.h"
#include "services/controllers/problems/by_pod_labels.h"
#include "services/controllers/problems/call_alarms.h"
#include "services/controllers/problems/request_alarms.h"
#include "services/history/diagnosis/indexes.h"

namespace kubus::controllers::problems {

class CachedView : public diagnosis::View, public diagnosis::Indexes {
 public:
  using OnDirty = std::function<void(const ObjectKey& subject, Revision revision)>;
  CachedView(Shared& shared, OnDirty on_dirty);
  CachedView(const CachedView&) = delete;

  // Those that must be synced before any diagnosis.
  std::vector<kit::Informer*> informers() const;
  // Starts the diagnosis of a subject, and returns the subject; an empty Object if it is gone.
  Object begin(const ObjectKey& subject);
  // Whether everything that was read since begin() was known. If not, try again later.
  bool complete() const { return complete_; }

  diagnosis::Moment& moment() override { return moment_; }
  std::optional<Object> find(const ObjectKey& key) override;
  std::optional<Objects> list(const schema::KindInfo& kind, std::string_view ns,
                              const selectors::LabelSelector& labels) override;
  Objects dependents(const Object& owner, const schema::KindInfo& kind) override;
  const diagnosis::PodGroup* pods(const Object& workload, const Object& owner) override;
  std::optional<Objects> slices(const Object& service) override;
  Objects warnings(const Object& about) override;
  std::optional<Objects> selected(const schema::KindInfo& kind, std::string_view ns,
                                  const selectors::LabelSelector& selector) override;
  int64_t last_deadline(std::string_view ns) override;
  int64_t deleted_at(const ObjectKey& key) override;
  std::optional<diagnosis::BadRequests> bad_requests(const Object& route) override;
  std::optional<int64_t> failing_calls(const Object& workload) override;
  Objects nodes_with_port_conflicts() override;
  std::optional<int64_t> dead_sender(const Object& subscription) override;
  RequestAlarms& alarms() { return alarms_; }
  CallAlarms& call_alarms() { return call_alarms_; }

 private:
  struct PodEntry {
    diagnosis::PodState state;
    std::optional<int64_t> next;  // when its state may change by itself
  };

  void follow(kit::Informer& informer, bool subjects);
  void follow_part(const schema::KindInfo& kind, std::string ns, std::string fields);
  void on_object(const kit::Informer::Change& change, bool subjects);
  void on_pod_labels(const kit::Informer::Change& change);
  void count_deadline(const Object& pod, int change, Revision revision);
  void on_pod(const std::string& key, const Object& pod, Revision revision);
  void on_pod_timeout();
  void arm_pod_timer();
  void count(const std::string& owner, const diagnosis::PodState& state, bool add);
  Objects selected_pods(std::string_view ns, const selectors::LabelSelector& selector);
  Object lookup(const ObjectKey& key);
  Objects members(const std::string& topic);
  void subscribe(std::string topic);
  void notify(const std::string& topic, Revision revision);

  Shared& shared_;
  OnDirty on_dirty_;
  const ObjectIndex& pod_index_;
  RequestAlarms alarms_;
  CallAlarms call_alarms_;
  // The last deletions of objects that a subject has read, with their times; newest first.
  std::deque<std::pair<ObjectKey, int64_t>> deletions_;
  std::map<uint16_t, kit::Informer*> informers_;  // by the kind's number
  // Of kinds that `informers_` has as metadata: the whole objects that hold certificates.
  std::map<uint16_t, std::unique_ptr<kit::Informer>> parts_;
  // Starts with its first use: most Events are of no interest, and there are many.
  std::unique_ptr<kit::Informer> warnings_;

  // Starts with the first Subscription. Renewals are timed here, because wall clocks can be set.
  std::unique_ptr<kit::Informer> sender_lease_;
  bus::Instant sender_heard_;

  // A topic names something that can be read: an object, the objects with a label, or a group.
  std::unordered_map<std::string, std::map<std::string, Object>> groups_;  // by topic and name
  std::unordered_map<std::string, std::set<ObjectKey>> readers_;           // by topic
  std::map<ObjectKey, std::vector<std::string>> topics_;                   // by reader

  SelectorIndex pod_selectors_;  // by topic, while that has readers
  // Workloads by the kind's number and the namespace, from the first use until the last has gone.
  std::map<std::pair<uint16_t, std::string>, ByPodLabels> by_labels_;
  // How many Pods of a namespace have that deletionTimestamp.
  std::map<std::pair<std::string, int64_t>, int> deadlines_;

  std::unordered_map<std::string, PodEntry> pods_;                   // by key_of()
  std::unordered_map<std::string, diagnosis::PodGroup> pod_groups_;  // by topic
  std::set<std::pair<int64_t, std::string>> due_;
  std::optional<int64_t> armed_for_;
  std::unique_ptr<bus::Timer> pod_timer_;

  ObjectKey subject_;
  diagnosis::Moment moment_;
  bool complete_ = true;
};

// Returns the time until a Unix second, but no more than a minute: the wall clock may be set.
bus::Duration time_until(bus::Clock& clock, int64_t second);

}  // namespace kubus::controllers::problems
