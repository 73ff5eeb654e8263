regent_test(voters_tests SOURCES choose_test.cc availability_test.cc placement_test.cc views.cc DEPS regent_voters)

# Compares the choice with a slow model of its rules in random views. Planted bugs prove that the comparison works.
add_executable(voters_model main.cc check.cc model.cc random_view.cc views.cc)
target_link_libraries(voters_model PRIVATE regent_flags regent_voters)
regent_always_optimize(voters_model)
