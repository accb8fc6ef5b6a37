// The reads of one answer. A read that fails returns nothing: the Reader records a missing right,
// or the error. Each read is bounded, and is sent once.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "services/history/diagnosis/finding.h"
#include "services/history/explanation/explanation.h"
#include "services/history/inquiry/events.h"
#include "services/history/releases/commands.h"

namespace kubus::explanation {

inline constexpr int64_t kSecond = 1'000'000'000;

class Reader : public inquiry::Source {
 public:
  Reader(inquiry::Source& source, const Options& options);

  Result<kit::Answer> call(wire::RequestT request) override;
  const schema::Registry& kinds() const override { return source_.kinds(); }
  int64_t now_ns() override { return now_ns_; }  // of Options::at
  const Options& options() const { return options_; }
  // For requests that must not be answered from memory, and whose failure the caller handles.
  inquiry::Source& source() { return source_; }

  // `at` 0: at Options::at. Returns an empty Object if there is none.
  Object get(const ObjectKey& key, Revision at = {});
  std::vector<Object> list(const schema::KindInfo& kind, const std::string& ns,
                           const std::string& labels, uint32_t limit, Revision at = {});
  // Records no missing right, so it is only for objects that hide no change.
  std::vector<Object> list_if_permitted(const schema::KindInfo& kind, const std::string& ns,
                                        const std::string& fields = "");
  // Returns the revision at a time in Unix seconds; 0 if the history doesn't reach back that far.
  Revision revision_at(int64_t seconds);
  // Returns the newest versions of a name up to `to`, newest first.
  inquiry::Events versions(const ObjectKey& key, uint32_t limit, bool objects, Revision to = {});
  // Returns a page of a lane's events, without their objects.
  inquiry::Events events_after(const bus::LaneId& lane, Revision after);
  // Returns these events with their objects, by revision.
  std::map<uint64_t, kit::EventView> events(const std::set<uint64_t>& revisions);
  // Returns the recorded causes of a revision, near and far, newest first.
  inquiry::Events causes(uint64_t revision);

  // Diagnoses an object in the state at a revision. `patient`: see diagnosis::Moment.
  std::optional<diagnosis::Finding> diagnose(const ObjectKey& key, bool patient, Revision at = {},
                                             int64_t time_ns = 0);
  // Whether diagnose() couldn't read the Pods of that object, or what owns them.
  bool hides_pods_of(const ObjectKey& key) const { return unseen_.contains(key); }

  void deny(std::string_view verb, const schema::KindInfo& kind, const std::string& ns);
  // Records a missing right that doesn't hide any change.
  void deny_beside(std::string right) { missing_.insert(std::move(right)); }
  void fail(const Error& error);
  // Returns the rights that were missing since the last call.
  std::vector<std::string> take_missing_rights();
  bool lacks_rights() const { return partly_blind_; }
  // Returns how many reads were refused so far.
  size_t refusals() const { return refusals_; }
  // The first failure other than a missing object, right or part of the history.
  const Status& status() const { return status_; }

  // What command_of() has read, by namespace, and the revisions for which it has.
  std::map<std::string, std::vector<releases::Command>> commands;
  std::set<uint64_t> sought;

 private:
  std::optional<kit::Answer> read(wire::RequestT request, const ObjectKey& key);
  inquiry::Events events_in(const kit::Answer& answer) const;

  inquiry::Source& source_;
  Options options_;
  int64_t now_ns_;
  std::map<std::string, Result<kit::Answer>> answers_;
  std::set<std::string> missing_;
  std::set<ObjectKey> unseen_;
  bool partly_blind_ = false;
  size_t refusals_ = 0;
  Status status_;
};

// The object as JSON; empty for an empty Object.
boost::json::object json_of(const Object& object);
// Returns the object that an event is about. The event's kind must be known.
ObjectKey key_of(const kit::EventView& event);
// Returns the owner that controls an object.
std::optional<ObjectKey> controller_of(const Object& object, const schema::Registry& kinds);

}  // namespace kubus::explanation
