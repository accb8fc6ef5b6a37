optimize_less()
# Linked statically, because `kubus upgrade` installs no packages on nodes.
find_library(KUBUS_BOOST_URL_LIBRARY libboost_url.a REQUIRED)
component(url DEPS fmt::fmt kubus_base Boost::boost ${KUBUS_BOOST_URL_LIBRARY})
