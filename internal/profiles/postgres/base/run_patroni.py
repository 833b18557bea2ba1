"""Runs Patroni with the changes of patches.py. Patroni imports this file again whenever it starts the server, so that must do nothing."""
if __name__ == "__main__":
    import multiprocessing

    from patroni.__main__ import main

    import patches

    multiprocessing.set_start_method("fork")  # as PID 1, Patroni runs in a child, which must inherit the changes
    patches.check()
    main()
