// Calls the conversion webhooks of custom kinds. Loop thread only.
#pragma once

#include <boost/json/array.hpp>
#include <functional>
#include <list>
#include <memory>

#include "bus/ports/ports.h"
#include "schemas/lib/schema/registry.h"
#include "services/common/net/reach/https.h"
#include "services/gateway/custom/definitions.h"

namespace kubus::gateway {

// Returns the objects in a webhook's answer to the ConversionReview, as convert() describes them.
Result<boost::json::array> converted_in(const Result<reach::Answer>& answer,
                                        const boost::json::object& review);

class Conversions {
 public:
  using Done = std::function<void(Result<boost::json::array>)>;

  Conversions(bus::Ports ports, Definitions& definitions)
      : ports_(ports), definitions_(definitions) {}
  // Until this is called, every conversion fails. `https` must outlive this.
  void use(reach::Https& https) { https_ = &https; }

  // Converts objects with apiVersion and kind to the version `to`, which has a webhook. The results
  // have the metadata of the originals, except for labels and annotations, and are not pruned.
  // Errors are kInternal and name the kind and the cause. `done` may be called at once.
  void convert(boost::json::array objects, const schema::KindInfo& to, Done done);

 private:
  void call(const boost::json::value& client_config, boost::json::array objects,
            const schema::KindInfo& to, const Done& finish);

  bus::Ports ports_;
  Definitions& definitions_;
  reach::Https* https_ = nullptr;
  std::list<std::unique_ptr<reach::Call>> calls_;
};

}  // namespace kubus::gateway
