#include "schemas/lib/patch/owned_fields.h"

#include "schemas/lib/base/check.h"

namespace kubus::patch {

OwnedFields OwnedFields::stored(ByteView compact) {
  OwnedFields out;
  out.compact_.emplace(compact.begin(), compact.end());
  return out;
}

bool OwnedFields::empty() const {
  if (set_) return set_->empty();
  return !compact_ || FieldSet::nothing_in(*compact_);
}

const FieldSet& OwnedFields::set() const {
  if (!set_) {
    set_.emplace();
    if (compact_) {
      Result<FieldSet> read = FieldSet::from_compact(*compact_);
      KUBUS_CHECK(read);
      *set_ = *std::move(read);
    }
  }
  return *set_;
}

void OwnedFields::add(const FieldSet& fields) {
  if (fields.empty()) return;
  if (!set_ && !compact_) FieldSet().to_compact(&compact_.emplace());
  if (auto both = compact_ ? fields.united_with_compact(*compact_) : std::nullopt) {
    compact_ = std::move(both);
    set_.reset();
    return;
  }
  set_ = set().united(fields);
  compact_.reset();
}

void OwnedFields::take_away(const FieldSet& fields) {
  if (fields.empty() || (compact_ && !FieldSet::meet(*compact_, fields))) return;
  set_ = set().without(fields);
  compact_.reset();
}

json::value OwnedFields::to_value(FieldsForm form, const json::storage_ptr& sp) const {
  if (form == FieldsForm::kShown) return set().to_fields_v1(sp);
  if (compact_) return FieldSet::opaque(*compact_, sp);
  Buffer compact;
  set().to_compact(&compact);
  return FieldSet::opaque(compact, sp);
}

}  // namespace kubus::patch
