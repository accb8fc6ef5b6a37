// The overview and the timeline of docs/reference/history-api.md, from an outline. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <functional>
#include <map>
#include <span>
#include <string_view>

#include "services/history/outline/outline.h"
#include "services/history/outline/question.h"

namespace kubus::outline {

// One right of a reader, for the time of one answer. Namespaces must outlive it.
class Right {
 public:
  // The namespace "": in the whole cluster.
  using Check = std::function<bool(const schema::KindInfo&, std::string_view ns)>;
  explicit Right(Check check) : check_(std::move(check)) {}

  bool covers(const schema::KindInfo& kind, std::string_view ns);
  bool covers(const ObjectKey& key) { return covers(*key.kind, key.ns); }

 private:
  bool ask(const schema::KindInfo& kind, std::string_view ns);

  Check check_;
  std::map<std::pair<uint16_t, std::string_view>, bool> known_;
};

struct Reading {
  const Outline& outline;
  const Question& question;
  Moment since, until;     // of the question
  Moment oldest, newest;   // of the history
  Right lists, watches;    // for objects and Problems; for changes
  Moment remembered = {};  // the start of the old changes
  // Their outline, if `since` is before `oldest`. Only its changes and Problems are reliable.
  const Outline* old = nullptr;
  // Returns the first old revision that belongs to the present namespace of that name.
  std::function<uint64_t(std::string_view ns)> start_of = {};
  std::map<std::string_view, uint64_t> starts = {};  // its results

  // Whether the object is in the question's namespace, if it has one.
  bool in_scope(const ObjectKey& key) const { return question.ns.empty() || key.ns == question.ns; }
  bool found_by_search(const ObjectKey& key) const {
    return key.name.find(question.search) != std::string::npos;
  }
  bool shows(const Change& change) {
    return in_scope(change.object) && watches.covers(change.object) &&
           (change.at.revision > oldest.revision || reaches(watches, change.object, change.at));
  }
  // For what is in `old`: a right in a namespace doesn't reach into an earlier one with its name.
  bool reaches(Right& right, const ObjectKey& key, Moment at);
  // Whose changes the question asks for.
  std::span<const Authors> authors() const;
  boost::json::object marker(const Change& change);
  // Whether the reader may list workloads of some kind, or Problems.
  bool may_look_into(std::string_view ns);
  // Returns the namespaces in scope that the reader may look into, at `until` or now.
  std::vector<std::string_view> namespaces();
  // Returns the resources that the reader may list in none of the namespaces in scope.
  boost::json::array hidden();
  // Returns a note for each resource that isn't `hidden`, and lacks values at `from` or later.
  boost::json::array pruning_notes(Moment from, const boost::json::array& hidden) const;
};

using Changes = std::vector<const Change*>;
// Returns the last `limit` of them, in order of revision.
Changes latest(Changes changes, size_t limit);

boost::json::object overview_of(Reading& reading);
boost::json::object timeline_of(Reading& reading);

// As answers show them.
boost::json::object shown(const ObjectKey& key);
boost::json::object shown(Moment moment);

}  // namespace kubus::outline
