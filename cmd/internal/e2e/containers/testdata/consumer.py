"""consumer.py CONNECTION_STRING FILE: appends the changes of the logical slot "changes" to the file. It reconnects after every error."""
import glob
import signal
import subprocess
import sys
import time

signal.signal(signal.SIGTERM, lambda *_: sys.exit())
[program] = glob.glob("/usr/lib/postgresql/*/bin/pg_recvlogical")
while True:
    subprocess.run([program, "--dbname", sys.argv[1], "--slot=changes", "--start", "--no-loop", "--file", sys.argv[2],
                    "--fsync-interval=1", "--status-interval=1"], check=False)
    time.sleep(1)
