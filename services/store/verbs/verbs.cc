#include "services/store/verbs/verbs.h"

#include "schemas/bus/envelope_generated.h"
#include "services/store/custom/forms.h"
#include "services/store/operation/audit.h"
#include "services/store/reads/computed.h"
#include "services/store/reads/reads.h"

namespace kubus::store {
namespace {

Step run_with_form(Scope s, Step (*verb)(Scope&)) {
  std::unique_ptr<KindForm> form;
  if (Step step = choose_form(s, &form); !step) return step;
  s.form = form.get();
  return verb(s);
}

}  // namespace

Step run_verb(Scope& s) {
  switch (s.op.verb()) {
    case wire::Verb::Get:
      return s.kind->transient ? run_computed_get(s) : run_get(s);
    case wire::Verb::List:
      return s.kind->transient ? run_computed_list(s) : run_list(s);
    case wire::Verb::Create:
      return run_with_form(s, run_create);
    case wire::Verb::Update:
      return run_with_form(s, run_update);
    case wire::Verb::Patch:
      return run_with_form(s, run_patch);
    case wire::Verb::Apply:
      return run_with_form(s, run_apply);
    case wire::Verb::Delete:
      return run_remove(s);
    case wire::Verb::DeleteCollection:
      return run_remove_collection(s);
    case wire::Verb::EventsAfter:
      return run_events_after(s);
    case wire::Verb::History:
      return run_history(s);
    case wire::Verb::Heads:
      return run_heads(s);
    case wire::Verb::Connect:
      return run_connect(s);
    case wire::Verb::Archive:
      return run_archive(s);
    case wire::Verb::Rekey:
      return run_rekey(s);
    case wire::Verb::Purge:
      return run_purge(s);
    case wire::Verb::Audit:
      return run_audit(s);
    case wire::Verb::Trace:
      return run_trace(s);
    default:
      break;
  }
  return Error(Code::kMethodNotAllowed, "unknown verb");
}

}  // namespace kubus::store
