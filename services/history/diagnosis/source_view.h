// The state at one revision, read with one reader's rights. Reads only what a diagnosis asks for,
// by selectors, and each thing once. Blocks.
#pragma once

#include <memory>
#include <vector>

#include "services/history/diagnosis/view.h"
#include "services/history/inquiry/source.h"

namespace kubus::diagnosis {

// Returns the label selector of a workload; "" if it has none.
std::string selector_of(const Object& workload);

class SourceView : public View {
 public:
  // `revision` 0: the present. `moment.now`: the time of that state.
  SourceView(inquiry::Source& source, Revision revision, Moment moment);
  ~SourceView() override;

  // The kinds that the reader wasn't permitted to read. Findings may be absent or less exact.
  const std::vector<const schema::KindInfo*>& denied() const;
  // The first other failure of a read. Check it after a diagnosis, which is incomplete then.
  const Status& status() const;

  Moment& moment() override;
  std::optional<Object> find(const ObjectKey& key) override;
  std::optional<Objects> list(const schema::KindInfo& kind, std::string_view ns,
                              const selectors::LabelSelector& labels = {}) override;
  Objects dependents(const Object& owner, const schema::KindInfo& kind) override;
  const PodGroup* pods(const Object& workload, const Object& owner) override;
  std::optional<Objects> slices(const Object& service) override;
  Objects custom_subjects(std::string_view ns) override;
  Object earlier(const ObjectKey& key, int64_t time) override;
  Objects warnings(const Object& about) override;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace kubus::diagnosis
