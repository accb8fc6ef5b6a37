// Indexes of labels in memory, built on demand (README.md). Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/selectors/selectors.h"
#include "services/store/state/labels/candidates.h"
#include "services/store/state/state.h"

namespace kubus::store {

struct LabelIndexLimits {
  size_t min_objects = 256;  // fewer get no index
  size_t max_indexes = 256;
  size_t max_bytes = 64 << 20;        // of all indexes
  size_t max_recent_bytes = 4 << 20;  // of the changes since one was built; then it is dropped
  size_t min_stale_changes = 1024;    // fewer never cause a new build
  // A worker that reads all objects is better than more candidates, which the loop reads.
  size_t max_candidates = 4096, min_objects_per_candidate = 4;
};

class LabelIndex {
 public:
  LabelIndex(const State& state, bus::Workers& workers, LabelIndexLimits limits = {});
  ~LabelIndex();
  LabelIndex(const LabelIndex&) = delete;
  LabelIndex& operator=(const LabelIndex&) = delete;

  // Returns whether an index can narrow the selector down.
  static bool supports(const selectors::LabelSelector& selector);

  // Returns the candidates for a page of a list of committed objects, whose filter accepts only
  // what the selector matches. nullopt: the caller must read all objects, which also finds any
  // error. Starts a build if the index is missing or stale. Not for `live_pages`.
  std::optional<Candidates> find(const ListQuery& query, const selectors::LabelSelector& selector);

  // Returns whether find() has an index for the query's objects at that revision.
  bool covers(const ListQuery& query, Revision revision) const;

  // Adds changes, in order of revision.
  void on_committed(const Committed& committed);
  size_t bytes() const;

 private:
  struct Index;
  using Scope = std::pair<uint16_t, std::string>;  // kind and namespace; "": all
  using ScopeView = std::pair<uint16_t, std::string_view>;
  struct ByScope {
    using is_transparent = void;
    bool operator()(const ScopeView& a, const ScopeView& b) const { return a < b; }
  };

  void build(const ListQuery& query, Scope scope);
  // Returns whether an index has grown.
  bool add(const Published& change, std::string_view ns);
  void drop_least_used();

  const State& state_;
  bus::Workers& workers_;
  LabelIndexLimits limits_;
  std::map<Scope, std::unique_ptr<Index>, ByScope> indexes_;
  // One is built at a time, and collects changes meanwhile.
  bool building_ = false;
  Scope next_scope_;
  std::unique_ptr<Index> next_;  // null: none, or it was dropped
  uint64_t uses_ = 0;
  Lifetime lifetime_;
};

}  // namespace kubus::store
